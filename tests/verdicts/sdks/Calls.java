import com.stripe.StripeClient;
import com.stripe.param.ChargeCreateParams;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import org.springframework.security.oauth2.jwt.JwtDecoder;
import org.springframework.security.oauth2.jwt.JwtDecoders;

/** Calls a stub with Stripe's SDK, and verifies a token with Spring Security. */
public class Calls {
    public static void main(String[] arguments) throws Exception {
        var wanted = ChargeCreateParams.builder().setAmount(1L).setDescription("java").build();
        var charge = new StripeClient("not-a-key").v1().charges().create(wanted);
        System.out.println("<" + charge.getId() + " " + charge.getDescription() + ">");

        var issuer = "https://login.example/realms/shop";
        var request = HttpRequest.newBuilder(URI.create(issuer + "/protocol/openid-connect/token"))
            .header("Content-Type", "application/x-www-form-urlencoded")
            .POST(BodyPublishers.ofString("grant_type=client_credentials&client_id=java&client_secret=any"));
        try (var client = HttpClient.newHttpClient()) {
            var body = client.send(request.build(), BodyHandlers.ofString()).body();
            var token = body.replaceAll(".*\"access_token\":\"([^\"]*)\".*", "$1");
            JwtDecoder decoder = JwtDecoders.fromIssuerLocation(issuer);
            System.out.println("<" + decoder.decode(token).getClaimAsString("preferred_username") + ">");
        }
    }
}
