import java.net.URI;

/** Prints the response of a URL. */
public class Get {
    public static void main(String[] arguments) throws Exception {
        try (var stream = URI.create(arguments[0]).toURL().openStream()) {
            System.out.println("<" + new String(stream.readAllBytes()) + ">");
        } catch (javax.net.ssl.SSLException error) {
            System.out.println("<untrusted>");
        }
    }
}
