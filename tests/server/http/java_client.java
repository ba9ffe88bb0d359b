// Sends requests with Java's HttpClient and its defaults, and prints each result. Arguments: a node's URL and a token.
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.io.ByteArrayInputStream;

class JavaClient {
  static HttpClient client = HttpClient.newHttpClient();
  static String url, token;

  static HttpResponse<String> send(String method, String path, BodyPublisher body) throws Exception {
    var request = HttpRequest.newBuilder(URI.create(url + path)).header("Authorization", "Bearer " + token);
    return client.send(request.method(method, body).build(), HttpResponse.BodyHandlers.ofString());
  }

  static HttpResponse<String> send(String method, String path) throws Exception {
    return send(method, path, BodyPublishers.noBody());
  }

  static HttpResponse<String> put(String path, String body) throws Exception {
    return send("PUT", path, BodyPublishers.ofString(body));
  }

  static void print(String name, HttpResponse<String> response, Object detail) {
    System.out.println(name + ": " + response.statusCode() + " " + detail);
  }

  public static void main(String[] args) throws Exception {
    url = args[0];
    token = args[1];
    var response = put("/values/small", "hello");
    print("PUT", response, response.version());
    response = send("GET", "/values/small");
    print("GET", response, response.body());
    response = send("HEAD", "/values/small");
    print("HEAD", response, response.headers().firstValue("content-length").orElse("none") + response.body());

    // A new client's first request is the one that offers the upgrade to HTTP/2.
    client = HttpClient.newHttpClient();
    var large = "0123456789".repeat(100_000);
    print("large PUT", put("/values/large", large), send("GET", "/values/large").body().equals(large));
    var stream = BodyPublishers.ofInputStream(() -> new ByteArrayInputStream(large.getBytes()));
    response = send("PUT", "/values/streamed", stream);
    print("streamed PUT", response, send("GET", "/values/streamed").body().equals(large));

    var session = put("/v1/session/create", "{\"TTL\": \"60s\"}").body().split("\"")[3];
    response = put("/v1/kv/lock?acquire=" + session, "holder");
    print("acquire", response, response.body());
    var index = send("GET", "/v1/kv/lock").headers().firstValue("x-consul-index").get();
    response = send("GET", "/v1/kv/lock?raw&wait=100ms&index=" + index);
    print("blocking query", response, response.body());
    response = send("DELETE", "/v1/kv/lock");
    print("DELETE", response, send("GET", "/v1/kv/lock").statusCode());
  }
}
