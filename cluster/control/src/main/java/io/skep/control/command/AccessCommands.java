package io.skep.control.command;

import io.skep.common.network.UserNames;
import io.skep.common.text.ControlCharacters;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.Grants;
import io.skep.control.access.login.CertificateUses;
import io.skep.control.access.login.UserCredential;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.KnownUsers;
import io.skep.store.Transaction;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.DashboardLogin;
import io.skep.wire.RevokedCertificate;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UserCertificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Handles changes to the access control rules. Rejects a change that would lock out its caller. */
final class AccessCommands {
    private static final int RULES_MAX = 1000;
    private static final int ISSUED_MAX = 1000;
    private static final int REVOKED_MAX = 10_000;
    private static final int PARTS_MAX = 100;
    private static final int TEXT_LENGTH_MAX = 256;
    private static final Pattern FINGERPRINT = Pattern.compile("[0-9a-f]{64}");
    private static final Pattern SOCKET_NAME =
            Pattern.compile(CallerPermissions.SOCKET + "[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}");

    CommandResult update(Transaction transaction, Instant now, Command command) {
        UpdateAccess change = command.getUpdateAccess();
        UserLogins logins = new UserLogins(transaction, now);
        if (change.hasUsedCertificate()) {
            CertificateUses.after(transaction.state(), change.getUsedCertificate(), now)
                    .ifPresent(logins::putRecord);
            return CommandResults.empty();
        }
        if (change.hasSetRole()) {
            checkRoleChange(transaction.state(), change.getSetRole(), command.getCaller());
        }
        Cluster cluster = Lookups.requireCluster(transaction.state());
        Access next = apply(cluster.getAccess(), change);
        CallerPermissions rights = CallerPermissions.of(next, command.getCaller());
        if (command.hasCaller() && !rights.isAdministrator()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "this change would lock you out: " + lockoutHint(rights, command.getCaller()));
        }
        if (change.hasRemoveUser() && !logins.remove(change.getRemoveUser()) && next.equals(cluster.getAccess())) {
            throw unknownUser(transaction.state(), change.getRemoveUser());
        }
        if (change.hasRename()) {
            String id = change.getRename().getId();
            if (!logins.rename(id, change.getRename().getName())
                    && next.getIssuedList().stream().map(UserCredential::idOf).noneMatch(id::equals)) {
                throw new CommandException(
                        Code.NOT_FOUND, "credential " + id + " not found; list them with \"skep user ls\"");
            }
        }
        Cluster changed = transaction.put(
                Kind.CLUSTER, cluster.toBuilder().setAccess(next).build());
        if (change.hasSetRole()) {
            logins.setRole(validatedRole(change.getSetRole()));
        } else if (change.hasAddUser()) {
            logins.forgetRole(change.getAddUser().getRule().getSubject());
        }
        return CommandResults.of(changed);
    }

    private static CommandException unknownUser(ClusterState state, String name) {
        return new CommandException(
                Code.NOT_FOUND,
                UserNames.unknown(name, KnownUsers.names(state)) + "; list the users with \"skep user ls\"");
    }

    private static void checkRoleChange(ClusterState state, AccessRule role, ApiCaller caller) {
        if (!KnownUsers.names(state).contains(role.getSubject())) {
            throw unknownUser(state, role.getSubject());
        }
        DashboardLogin own = state.dashboardLogins().get(caller.getLoginId());
        if (own != null && own.getUser().equals(role.getSubject()) && role.getRole() != AccessRule.Role.ADMIN) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "this change would lock you out: ask another administrator to make it");
        }
    }

    /** Checks a user's role, which may be a guest's, and returns it as it is stored. */
    static AccessRule validatedRole(AccessRule role) {
        if (role.getRole() != AccessRule.Role.NONE) {
            check(role);
        } else if (role.getAllowedCount() > 0) {
            throw invalid("the guest role cannot have --allow values; omit them, or choose another role");
        } else {
            check(role.toBuilder().setRole(AccessRule.Role.VIEWER).build());
        }
        return role.toBuilder()
                .clearAllowed()
                .addAllAllowed(role.getAllowedList().stream()
                        .map(AccessCommands::validated)
                        .toList())
                .build();
    }

    private static String lockoutHint(CallerPermissions rights, ApiCaller caller) {
        if (rights.isRevoked()) {
            return "you are using this certificate; revoke it with another administrator's certificate";
        }
        return caller.getName().isEmpty()
                ? "your request has no client certificate with a common name;"
                        + " run the command as root on a manager's local socket"
                : "ask another administrator to make it, or first grant yourself the admin role: skep access grant "
                        + caller.getName() + " admin";
    }

    private static Access apply(Access access, UpdateAccess change) {
        return switch (change.getChangeCase()) {
            case ENABLED -> access.toBuilder().setEnabled(change.getEnabled()).build();
            case GRANT -> grant(access, change.getGrant());
            case REVOKE -> revoke(access, change.getRevoke());
            case REVOKE_CERTIFICATE -> revoke(access, change.getRevokeCertificate());
            case ADD_USER -> addUser(access, change.getAddUser());
            case REMOVE_USER -> removeUser(access, change.getRemoveUser());
            case SET_ROLE -> setRole(access, validatedRole(change.getSetRole()));
            case RENAME -> rename(access, change.getRename());
            case USED_CERTIFICATE -> access;
            case CHANGE_NOT_SET ->
                throw new CommandException(
                        Code.UNIMPLEMENTED,
                        "the leader does not support this access control change;"
                                + " run the same Skep version on all managers");
        };
    }

    /** Enables access control, without which the new certificate would be an administrator's. */
    private static Access addUser(Access access, UpdateAccess.AddUser user) {
        checkFingerprint(user.getFingerprint());
        String name = user.getRule().getSubject();
        if (!UserNames.isValid(name)) {
            throw invalid("invalid user name: expected " + UserNames.EXPECTED);
        }
        if (access.getIssuedCount() >= ISSUED_MAX) {
            throw invalid("limit of " + ISSUED_MAX + " user certificates reached; remove some with \"skep user rm\"");
        }
        UserLogins.checkName(user.getName());
        Access granted = user.getKeepRules() ? access : grant(withoutRules(access, name), user.getRule());
        return granted.toBuilder()
                .setEnabled(true)
                .addIssued(UserCertificate.newBuilder()
                        .setUser(name)
                        .setFingerprint(user.getFingerprint())
                        .setName(user.getName()))
                .build();
    }

    private static Access removeUser(Access access, String name) {
        Access next = withoutRules(access, name);
        for (UserCertificate each : access.getIssuedList()) {
            if (each.getUser().equals(name) || UserCredential.idOf(each).equals(name)) {
                next = revoke(
                        next,
                        RevokedCertificate.newBuilder()
                                .setName(each.getUser())
                                .setFingerprint(each.getFingerprint())
                                .build());
            }
        }
        return next;
    }

    /** A user with only passkeys gets no rule, which would also admit any certificate of that name. */
    private static Access setRole(Access access, AccessRule role) {
        Access others = withoutRules(access, role.getSubject());
        boolean usesCertificates = !others.equals(access)
                || access.getIssuedList().stream()
                        .anyMatch(each -> each.getUser().equals(role.getSubject()));
        return usesCertificates && role.getRole() != AccessRule.Role.NONE ? grant(others, role) : others;
    }

    private static Access rename(Access access, UpdateAccess.Rename rename) {
        UserLogins.checkName(rename.getName());
        return access.toBuilder()
                .clearIssued()
                .addAllIssued(access.getIssuedList().stream()
                        .map(each -> UserCredential.idOf(each).equals(rename.getId())
                                ? each.toBuilder().setName(rename.getName()).build()
                                : each)
                        .toList())
                .build();
    }

    private static Access withoutRules(Access access, String subject) {
        return access.toBuilder()
                .clearRules()
                .addAllRules(access.getRulesList().stream()
                        .filter(rule -> !rule.getSubject().equals(subject))
                        .toList())
                .build();
    }

    private static Access grant(Access access, AccessRule rule) {
        check(rule);
        List<AccessRule> rules = new ArrayList<>(access.getRulesList());
        rules.removeIf(known -> withoutAllowed(known).equals(withoutAllowed(rule)));
        if (rules.size() >= RULES_MAX) {
            throw invalid(
                    "limit of " + RULES_MAX + " access rules reached; grant roles to groups, or revoke unused rules");
        }
        rules.add(withoutAllowed(rule).toBuilder()
                .addAllAllowed(rule.getAllowedList().stream()
                        .map(AccessCommands::validated)
                        .toList())
                .build());
        return access.toBuilder().clearRules().addAllRules(rules).build();
    }

    private static AccessRule withoutAllowed(AccessRule rule) {
        return rule.toBuilder().clearAllowed().build();
    }

    private static void check(AccessRule rule) {
        List<String> scopes = Stream.of(rule.getStacksList(), rule.getLabelsList(), rule.getNodesList())
                .flatMap(List::stream)
                .toList();
        if (rule.getSubject().isEmpty() || rule.getSubject().equals("group:")) {
            throw invalid("missing subject: expected the common name of a certificate, or group:NAME");
        }
        if (scopes.size() + rule.getAllowedCount() > PARTS_MAX) {
            throw invalid("an access rule can have at most " + PARTS_MAX + " scopes and --allow values");
        }
        Stream.of(List.of(rule.getSubject()), scopes, rule.getAllowedList())
                .flatMap(List::stream)
                .forEach(AccessCommands::checkText);
        if (rule.getSubject().startsWith(CallerPermissions.SOCKET)) {
            checkSocket(rule);
        }
        switch (rule.getRole()) {
            case VIEWER, OPERATOR -> {}
            case ADMIN -> {
                if (!scopes.isEmpty() || rule.getAllowedCount() > 0) {
                    throw invalid("the admin role cannot have a scope or --allow values;"
                            + " omit them, or grant the operator role");
                }
            }
            case NONE, UNRECOGNIZED -> throw invalid("invalid role: expected viewer, operator or admin");
        }
    }

    private static String validated(String grant) {
        try {
            return Grants.validated(grant);
        } catch (IllegalArgumentException e) {
            throw invalid("invalid --allow value \"" + grant + "\": " + e.getMessage());
        }
    }

    private static void checkSocket(AccessRule rule) {
        if (!SOCKET_NAME.matcher(rule.getSubject()).matches()) {
            throw invalid(
                    "invalid socket name: expected 1 to 64 letters, digits, dots, dashes and underscores, starting"
                            + " with a letter or digit");
        }
        if (rule.getRole() == AccessRule.Role.ADMIN) {
            throw invalid("a socket cannot have the admin role; administrators use /var/run/docker.sock");
        }
    }

    private static void checkText(String text) {
        if (text.isBlank() || text.length() > TEXT_LENGTH_MAX || text.chars().anyMatch(ControlCharacters::isControl)) {
            throw invalid("invalid name or pattern: expected 1 to " + TEXT_LENGTH_MAX
                    + " characters and no control characters");
        }
    }

    private static Access revoke(Access access, String subject) {
        Access left = withoutRules(access, subject);
        if (left.equals(access)) {
            throw new CommandException(
                    Code.NOT_FOUND, "no access rule found for " + subject + "; list the rules with \"skep access ls\"");
        }
        return left;
    }

    private static void checkFingerprint(String fingerprint) {
        if (!FINGERPRINT.matcher(fingerprint).matches()) {
            throw invalid(
                    "invalid certificate fingerprint: expected a SHA-256 hash of 64 lowercase hexadecimal digits");
        }
    }

    private static Access revoke(Access access, RevokedCertificate certificate) {
        checkFingerprint(certificate.getFingerprint());
        if (!certificate.getName().isEmpty()) {
            checkText(certificate.getName());
        }
        if (access.getRevokedList().stream()
                .anyMatch(known -> known.getFingerprint().equals(certificate.getFingerprint()))) {
            return access;
        }
        if (access.getRevokedCount() >= REVOKED_MAX) {
            throw invalid("limit of " + REVOKED_MAX + " revoked certificates reached; switch to a new CA"
                    + " (skep certs init --dir DIRECTORY)");
        }
        return access.toBuilder()
                .addRevoked(certificate)
                .clearIssued()
                .addAllIssued(access.getIssuedList().stream()
                        .filter(each -> !each.getFingerprint().equals(certificate.getFingerprint()))
                        .toList())
                .build();
    }

    private static CommandException invalid(String text) {
        return new CommandException(Code.INVALID_ARGUMENT, text);
    }
}
