import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.security.KeyStore;
import java.security.cert.X509Certificate;

/** Writes stores as keytool does, all in one JVM. Arguments: a PKCS12 store, its password, and a directory. Prints the subject. */
public class MakeStores {
    public static void main(String[] arguments) throws Exception {
        char[] password = arguments[1].toCharArray();
        KeyStore source = KeyStore.getInstance("PKCS12");
        source.load(new FileInputStream(arguments[0]), password);
        var chain = source.getCertificateChain("key");
        for (String type : new String[] {"JKS", "PKCS12", "JCEKS"}) {
            for (String name : new String[] {"key", "unicode", "trust"}) {
                char[] own = name.equals("unicode") && type.equals("JKS") ? "p\u00e4ss \ud83d\udd11".toCharArray() : password;
                KeyStore store = KeyStore.getInstance(type);
                store.load(null, null);
                store.setCertificateEntry("ca", chain[chain.length - 1]);
                if (!name.equals("trust")) store.setKeyEntry("key", source.getKey("key", password), own, chain);
                try (var file = new FileOutputStream(arguments[2] + "/" + name + "." + type)) {
                    store.store(file, own);
                }
            }
        }
        System.out.print(((X509Certificate) chain[0]).getSubjectX500Principal().getName());
    }
}
