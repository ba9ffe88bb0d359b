s|// TODO 1:.*|this.out.setTimer("retry", 100 * (1 + this.env.random()));|
s|// TODO 2:.*|if (this.isUndecided) this.propose();|
