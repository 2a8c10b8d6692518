import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;

/** Sends the requests in the arguments, and prints each status. */
public class Client {
    public static void main(String[] requests) throws Exception {
        var client = HttpClient.newHttpClient();
        for (var text : requests) {
            var parts = text.split(" ");
            var body = HttpRequest.BodyPublishers.ofByteArray(new byte[Integer.parseInt(parts[2])]);
            var request = HttpRequest.newBuilder(URI.create(System.getenv("KEYS") + parts[1])).method(parts[0], body).headers(parts[3].split(":"));
            System.out.println(client.send(request.build(), HttpResponse.BodyHandlers.discarding()).statusCode());
        }
    }
}
