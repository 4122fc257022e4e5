package io.skep.provision.plan;

import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.inventory.InventoryHost;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/**
 * The state of the computer that runs {@code skep cluster}.
 *
 * @param trust classifies the PEM text of a daemon's {@code tlscacert}
 * @param certificates the server certificates that need no renewal, by {@code MachineFacts.safeName}
 * @param contexts the endpoints of the docker contexts that have the current client certificate, by name
 * @param foreignContexts the names of the docker contexts that something else created
 */
public record LocalState(
        List<SkepPackage> packages,
        Function<String, ClientTrust> trust,
        Map<String, ServerCertificate> certificates,
        Map<String, String> contexts,
        Set<String> foreignContexts) {
    /** The clients that a daemon accepts. */
    public enum ClientTrust {
        /** Those of a CA that is not on this computer. */
        FOREIGN,
        CLUSTER_CA,
        /** A present or former certificate of the owner. */
        OWNER
    }

    /** Returns whether a host is a Docker Engine that every user with a certificate controls. */
    boolean isOpenToAllUsers(InventoryHost host, HostFacts facts) {
        return !host.runsSkep() && trust.apply(facts.daemon().tls().clientCa()) == ClientTrust.CLUSTER_CA;
    }

    /** A server certificate's addresses, and its digest as {@code DaemonFacts} has it. */
    public record ServerCertificate(Set<String> addresses, String digest) {}
}
