package io.skep.control.certificate;

import io.skep.control.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.ServedCertificate;
import java.util.List;

/** Selects the certificates that nodes serve. */
public final class ServedCertificates {
    private ServedCertificates() {}

    public static List<ServedCertificate> of(ClusterState state, RouteTable routes) {
        return List.of();
    }

    public static String acmeThumbprint(ClusterState state) {
        return "";
    }
}
