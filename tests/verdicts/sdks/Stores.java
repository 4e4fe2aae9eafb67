import java.io.FileOutputStream;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Collections;

/** Writes the first roots of this JDK to a trust store. Arguments: the file, its type, their number, a password or none. */
public class Stores {
    public static void main(String[] arguments) throws Exception {
        var own = KeyStore.getInstance(Path.of(System.getProperty("java.home"), "lib/security/cacerts").toFile(), (char[]) null);
        var store = KeyStore.getInstance(arguments[1]);
        store.load(null, null);
        for (var alias : Collections.list(own.aliases()).subList(0, Integer.parseInt(arguments[2]))) {
            store.setCertificateEntry(alias, own.getCertificate(alias));
        }
        if (arguments.length < 4) {
            System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "NONE");
            System.setProperty("keystore.pkcs12.macAlgorithm", "NONE");
        }
        try (var file = new FileOutputStream(arguments[0])) {
            store.store(file, arguments.length < 4 ? null : arguments[3].toCharArray());
        }
    }
}
