package io.skep.provision.plan;

import io.skep.provision.host.SkepPackage;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The state of the computer that runs {@code skep cluster}.
 *
 * @param isOwnCa whether a PEM text contains the cluster's API CA
 * @param certificates the server certificates that need no renewal, by {@code MachineFacts.safeName}
 * @param contexts the endpoints of the docker contexts that have the current client certificate, by name
 * @param foreignContexts the names of the docker contexts that something else created
 */
public record LocalState(
        List<SkepPackage> packages,
        Predicate<String> isOwnCa,
        Map<String, ServerCertificate> certificates,
        Map<String, String> contexts,
        Set<String> foreignContexts) {
    /** A server certificate's addresses, and its digest as {@code DaemonFacts} has it. */
    public record ServerCertificate(Set<String> addresses, String digest) {}
}
