package io.skep.control.command;

import io.skep.common.ControlCharacters;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.Grants;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.RevokedCertificate;
import io.skep.wire.UpdateAccess;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Handles changes to the access control rules. Rejects a change that would lock out its caller. */
final class AccessCommands {
    private static final int RULES_MAX = 1000;
    private static final int REVOKED_MAX = 10_000;
    private static final int PARTS_MAX = 100;
    private static final int TEXT_LENGTH_MAX = 256;
    private static final Pattern FINGERPRINT = Pattern.compile("[0-9a-f]{64}");
    private static final Pattern SOCKET_NAME =
            Pattern.compile(CallerPermissions.SOCKET + "[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}");

    CommandResult update(Transaction transaction, Command command) {
        UpdateAccess change = command.getUpdateAccess();
        Cluster cluster = Lookups.requireCluster(transaction.state());
        Access next = apply(cluster.getAccess(), change);
        CallerPermissions rights = CallerPermissions.of(next, command.getCaller());
        if (command.hasCaller() && !rights.isAdministrator()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "this change would lock you out: " + lockoutHint(rights, command.getCaller()));
        }
        return CommandResults.of(transaction.put(
                Kind.CLUSTER, cluster.toBuilder().setAccess(next).build()));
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
            case CHANGE_NOT_SET ->
                throw new CommandException(
                        Code.UNIMPLEMENTED,
                        "the leader does not support this access control change;"
                                + " run the same Skep version on all managers");
        };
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

    static void check(AccessRule rule) {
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

    static String validated(String grant) {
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
        List<AccessRule> left = access.getRulesList().stream()
                .filter(rule -> !rule.getSubject().equals(subject))
                .toList();
        if (left.size() == access.getRulesCount()) {
            throw new CommandException(
                    Code.NOT_FOUND, "no access rule found for " + subject + "; list the rules with \"skep access ls\"");
        }
        return access.toBuilder().clearRules().addAllRules(left).build();
    }

    private static Access revoke(Access access, RevokedCertificate certificate) {
        if (!FINGERPRINT.matcher(certificate.getFingerprint()).matches()) {
            throw invalid(
                    "invalid certificate fingerprint: expected a SHA-256 hash of 64 lowercase hexadecimal digits");
        }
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
        return access.toBuilder().addRevoked(certificate).build();
    }

    private static CommandException invalid(String text) {
        return new CommandException(Code.INVALID_ARGUMENT, text);
    }
}
