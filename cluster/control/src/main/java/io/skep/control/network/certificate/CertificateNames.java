package io.skep.control.network.certificate;

/** Matches DNS names against the names of certificates, in which a wildcard stands for one label. */
public final class CertificateNames {
    private CertificateNames() {}

    public static boolean covers(String pattern, String name) {
        return pattern.equals(name) || pattern.equals(wildcardOf(name));
    }

    static String wildcardOf(String name) {
        return "*." + name.substring(name.indexOf('.') + 1);
    }
}
