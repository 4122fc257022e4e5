package io.skep.control.login;

import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UserCertificate;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * One way in which a user gets access.
 *
 * @param roles empty for a token, and for a certificate whose rules were removed
 * @param scope the stacks, labels and nodes of the roles, or the name that a token opens; empty for the whole cluster
 */
public record UserCredential(String user, Type type, String id, List<String> roles, List<String> scope) {
    private static final int CERTIFICATE_ID_LENGTH = 25;

    /** The kinds of credential. */
    public enum Type {
        CERTIFICATE,
        PASSKEY,
        INVITATION,
        TOKEN
    }

    /** Returns all credentials, sorted by user. */
    public static List<UserCredential> all(ClusterState state, Instant now) {
        Access access = Lookups.requireCluster(state).getAccess();
        return Stream.concat(
                        access.getIssuedList().stream().map(each -> of(access, each)),
                        DashboardLogins.usable(state, now).map(UserCredential::of))
                .sorted(Comparator.comparing(UserCredential::user).thenComparing(UserCredential::type))
                .toList();
    }

    public static String idOf(UserCertificate certificate) {
        return certificate.getFingerprint().substring(0, CERTIFICATE_ID_LENGTH);
    }

    private static UserCredential of(Access access, UserCertificate certificate) {
        List<AccessRule> rules = access.getRulesList().stream()
                .filter(rule -> rule.getSubject().equals(certificate.getUser()))
                .toList();
        List<List<String>> scopes = rules.stream()
                .map(rule -> Stream.of(rule.getStacksList(), rule.getLabelsList(), rule.getNodesList())
                        .flatMap(List::stream)
                        .toList())
                .toList();
        return new UserCredential(
                certificate.getUser(),
                Type.CERTIFICATE,
                idOf(certificate),
                rules.stream()
                        .map(rule -> rule.getRole().name().toLowerCase(Locale.ROOT))
                        .distinct()
                        .toList(),
                scopes.contains(List.<String>of())
                        ? List.of()
                        : scopes.stream().flatMap(List::stream).distinct().toList());
    }

    private static UserCredential of(DashboardLogin login) {
        if (login.hasAppToken()) {
            return new UserCredential(
                    login.getUser(),
                    Type.TOKEN,
                    login.getId(),
                    List.of(),
                    List.of(login.getAppToken().getHost()));
        }
        return new UserCredential(
                login.getUser(),
                login.hasPasskey() ? Type.PASSKEY : Type.INVITATION,
                login.getId(),
                List.of(DashboardLogins.roleName(login)),
                login.getStacksList());
    }
}
