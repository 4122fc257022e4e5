package io.skep.certs.tls;

import java.util.Comparator;
import java.util.List;

/**
 * The order of cipher suites for the JDK's TLS. Without the C2 compiler, it uses no AES instructions, and ChaCha20 is
 * several times faster.
 */
public final class JdkCipherOrder {
    private JdkCipherOrder() {}

    public static List<String> fastestFirst(List<String> suites) {
        return suites.stream()
                .sorted(Comparator.comparing(suite -> !suite.contains("_CHACHA20_")))
                .toList();
    }
}
