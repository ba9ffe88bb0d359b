import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { assertEquals } from "../../assert.ts";
import { Programs } from "../consul/programs.ts";
import { longTest } from "../../permissions.ts";
import { Authority } from "../../support/certificates.ts";
import { HttpCluster } from "./service.ts";

const SOURCE = fromFileUrl(new URL("java_client.java", import.meta.url));

for (const [port, version] of [["a plain", "HTTP_1_1"], ["an HTTPS", "HTTP_2"]]) {
  longTest(`Java's HttpClient works with its defaults on ${port} port`, async () => {
    const authority = new Authority();
    await using http = await HttpCluster.start({
      token: "t",
      certificate: version === "HTTP_2" ? authority.issue() : undefined,
    });
    await using programs = new Programs();
    programs.write("ca.pem", authority.cert);
    await programs.run(..."keytool -importcert -noprompt -file ca.pem -keystore trust -storepass secret".split(" "));
    const trust = ["-Djavax.net.ssl.trustStore=trust", "-Djavax.net.ssl.trustStorePassword=secret"];
    assertEquals((await programs.run("java", ...trust, SOURCE, http.url(""), "t")).split("\n"), [
      `PUT: 200 ${version}`,
      "GET: 200 hello",
      "HEAD: 200 5",
      "large PUT: 200 true",
      "streamed PUT: 200 true",
      "acquire: 200 true",
      "blocking query: 200 holder",
      "DELETE: 200 404",
    ]);
  }, { needs: ["java", "javac", "keytool"] });
}
