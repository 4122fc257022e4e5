package io.skep.store;

import io.skep.common.network.UserNames;
import io.skep.wire.Access;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/** The names of the cluster's users. */
public final class KnownUsers {
    private KnownUsers() {}

    /** Returns the sorted names that have a credential, an access rule or a remembered role. */
    public static List<String> names(ClusterState state) {
        Access access = Objects.requireNonNull(state.cluster()).getAccess();
        Set<String> names = new TreeSet<>();
        access.getRulesList().forEach(rule -> names.add(rule.getSubject()));
        access.getIssuedList().forEach(certificate -> names.add(certificate.getUser()));
        state.dashboardLogins().values().forEach(login -> names.add(login.getUser()));
        // Groups and sockets have a colon.
        return names.stream().filter(UserNames::isValid).toList();
    }
}
