// The types that the entry point's signatures mention.
export type { ComposedCalls } from "./calls/composed.ts";
export type { CallErrorKind, CallFailure } from "./calls/call_error.ts";
export type {
  Connection,
  ListedTimer,
  MachineOptions,
  MachineType,
  QueryOptions,
  TimerCalls,
  TimerSelection,
} from "./calls/connection.ts";
export type {
  CallOptions,
  ClientOptions,
  GetOptions,
  ProposeOptions,
  StatusOptions,
  UrlOptions,
  WatchOptions,
} from "./api/options.ts";
export type * from "./actions/types.ts";
export type { ActionArgument, ActionDeclaration, ActionResult, Attempt } from "../machine/actions/definition.ts";
export type * from "./kv/types.ts";
export type {
  CheckStep,
  DeleteStep,
  GrantStep,
  KeyAttributes,
  KeyConditions,
  KeyLease,
  KeyLeaseDetails,
  KeyLeaseOptions,
  KeyValue,
  RenewStep,
  RevokeStep,
  SetStep,
  Step,
  StepFailure,
} from "../store/steps.ts";
export type { UpdateOptions } from "./api/options.ts";
export type { CreateOutcome, FailureKind, QuotaOutcome, UpdateOutcome } from "./api/outcomes.ts";
export type { ValueChange } from "./calls/update.ts";
export type { Answer, Arguments, Names } from "../machine/define/definition.ts";
export type { HasParts, NonJsonParts, Received } from "../machine/define/json_types.ts";
export type {
  CapacityReport,
  PeerReport,
  Result,
  SecretsReport,
  StaleKeyClient,
  StoreUsage,
  TransferReport,
  VersionReport,
} from "../protocol/requests.ts";
export type { Decision, PromiseRecord } from "../protocol/status_reports.ts";
export type { Member } from "../store/members.ts";
export type { Diagnostic, DiagnosticKind } from "../protocol/diagnostic.ts";
export type { ProposalId } from "../paxos/instance/proposal_id.ts";
export type { HttpAccess } from "../system/config/configuration.ts";

// The types of internal fields. The declarations of a program that spreads options or outcomes must name them.
export type { LocalNode } from "./api/local_node.ts";
export type { OutcomeCode } from "./api/outcomes.ts";
export type { TimerReport } from "../protocol/responses.ts";
export type { Predecessor } from "../protocol/heartbeat.ts";
