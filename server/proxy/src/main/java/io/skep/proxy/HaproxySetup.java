package io.skep.proxy;

import io.skep.common.Digests;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The desired state of HAProxy.
 *
 * @param files the configuration and the files that it names, by name; a change needs a reload
 * @param maps the entries of each map file
 */
record HaproxySetup(Map<String, String> files, Map<String, Map<String, String>> maps, List<Certificate> certificates) {
    static final String CONFIGURATION = "haproxy.cfg";

    /**
     * A certificate, which is served only for these names, whichever it lists itself.
     *
     * @param pem the chain and the key
     */
    record Certificate(List<String> names, String pem) {
        /** Returns a name that changes with the content, so that a loaded certificate never needs an update. */
        String fileName() {
            return hash(names + pem) + ".pem";
        }

        @Override
        public String toString() {
            return String.join(", ", names);
        }
    }

    /** Returns a value that changes whenever a reload is needed. */
    String revision(String binaryVersion) {
        return hash(binaryVersion + new TreeMap<>(files) + new TreeSet<>(maps.keySet()));
    }

    static String hash(String text) {
        return HexFormat.of().formatHex(Digests.sha256().digest(text.getBytes(StandardCharsets.UTF_8)), 0, 16);
    }
}
