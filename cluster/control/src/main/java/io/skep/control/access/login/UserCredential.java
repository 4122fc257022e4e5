package io.skep.control.access.login;

import com.google.protobuf.Timestamp;
import io.skep.common.Times;
import io.skep.wire.AccessRule;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UserCertificate;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One way in which a user gets access.
 *
 * @param roles empty for a token, and for a certificate whose rules were removed
 * @param scope the stacks, labels and nodes of the roles, or the name that a token opens; empty for the whole cluster
 */
public record UserCredential(
        Type type,
        String id,
        String name,
        List<String> roles,
        List<String> scope,
        @Nullable Instant lastUsedAt) {
    private static final int CERTIFICATE_ID_LENGTH = 25;
    private static final int NAME_SUFFIX_LENGTH = 4;

    /** The kinds of credential. */
    public enum Type {
        CERTIFICATE,
        PASSKEY,
        INVITATION,
        TOKEN
    }

    public static String idOf(UserCertificate certificate) {
        return certificate.getFingerprint().substring(0, CERTIFICATE_ID_LENGTH);
    }

    static UserCredential of(UserCertificate certificate, List<AccessRule> rules, DashboardLogin record) {
        List<List<String>> scopes = rules.stream()
                .map(rule -> Stream.of(rule.getStacksList(), rule.getLabelsList(), rule.getNodesList())
                        .flatMap(List::stream)
                        .toList())
                .toList();
        String id = idOf(certificate);
        Timestamp used = record.getCertificateUsesMap().get(id);
        return new UserCredential(
                Type.CERTIFICATE,
                id,
                nameOrDefault(certificate.getName(), "file", id),
                rules.stream()
                        .map(rule -> rule.getRole().name().toLowerCase(Locale.ROOT))
                        .distinct()
                        .toList(),
                scopes.contains(List.<String>of())
                        ? List.of()
                        : scopes.stream().flatMap(List::stream).distinct().toList(),
                used == null ? null : Times.of(used));
    }

    static UserCredential of(DashboardLogin login) {
        Instant used = login.hasLastLoginAt() ? Times.of(login.getLastLoginAt()) : null;
        if (login.hasAppToken()) {
            return new UserCredential(
                    Type.TOKEN,
                    login.getId(),
                    nameOrDefault(login.getName(), "token", login.getId()),
                    List.of(),
                    List.of(login.getAppToken().getHost()),
                    used);
        }
        return new UserCredential(
                login.hasPasskey() ? Type.PASSKEY : Type.INVITATION,
                login.getId(),
                nameOrDefault(login.getName(), "passkey", login.getId()),
                List.of(DashboardLogins.roleName(login)),
                login.getStacksList(),
                used);
    }

    private static String nameOrDefault(String name, String kind, String id) {
        return name.isEmpty() ? kind + "-" + id.substring(0, Math.min(NAME_SUFFIX_LENGTH, id.length())) : name;
    }
}
