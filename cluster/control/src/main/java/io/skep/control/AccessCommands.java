package io.skep.control;

import io.skep.common.ControlCharacters;
import io.skep.control.CommandException.Code;
import io.skep.control.access.Grants;
import io.skep.control.access.Rights;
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

/** The command that changes who may do what. It refuses what would lock its caller out. */
final class AccessCommands {
    private static final int RULES_MAX = 1000;
    private static final int REVOKED_MAX = 10_000;
    private static final int PARTS_MAX = 100;
    private static final int TEXT_LENGTH_MAX = 256;
    private static final Pattern FINGERPRINT = Pattern.compile("[0-9a-f]{64}");
    private static final Pattern SOCKET_NAME = Pattern.compile(Rights.SOCKET + "[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}");

    CommandResult update(Transaction transaction, Command command) {
        UpdateAccess change = command.getUpdateAccess();
        Cluster cluster = Lookups.requireCluster(transaction.state());
        Access next = changed(cluster.getAccess(), change);
        Rights rights = Rights.of(next, command.getCaller());
        if (command.hasCaller() && !rights.isAdministrator()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "this would lock you out: " + wayOut(rights, command.getCaller()));
        }
        return Answers.of(transaction.put(
                Kind.CLUSTER, cluster.toBuilder().setAccess(next).build()));
    }

    private static String wayOut(Rights rights, ApiCaller caller) {
        if (rights.isRevoked()) {
            return "it is the certificate that you show; do it with another one";
        }
        return caller.getName().isEmpty()
                ? "you show no certificate with a name; use the socket of a manager, as root"
                : "let another administrator do it, or first make yourself one: skep access grant " + caller.getName()
                        + " admin";
    }

    private static Access changed(Access access, UpdateAccess change) {
        return switch (change.getChangeCase()) {
            case ENABLED -> access.toBuilder().setEnabled(change.getEnabled()).build();
            case GRANT -> granted(access, change.getGrant());
            case REVOKE -> revoked(access, change.getRevoke());
            case REVOKE_CERTIFICATE -> revoked(access, change.getRevokeCertificate());
            case CHANGE_NOT_SET ->
                throw new CommandException(
                        Code.UNIMPLEMENTED, "the leader does not know this change of access: it is of another version");
        };
    }

    private static Access granted(Access access, AccessRule rule) {
        check(rule);
        List<AccessRule> rules = new ArrayList<>(access.getRulesList());
        rules.removeIf(known -> withoutAllowed(known).equals(withoutAllowed(rule)));
        if (rules.size() >= RULES_MAX) {
            throw invalid("there are " + RULES_MAX + " rules already: grant to groups, or revoke some");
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
            throw invalid("whom is it for? Give the name of a certificate, or group:NAME");
        }
        if (scopes.size() + rule.getAllowedCount() > PARTS_MAX) {
            throw invalid("a rule may name " + PARTS_MAX + " things at most");
        }
        Stream.of(List.of(rule.getSubject()), scopes, rule.getAllowedList())
                .flatMap(List::stream)
                .forEach(AccessCommands::checkText);
        if (rule.getSubject().startsWith(Rights.SOCKET)) {
            checkSocket(rule);
        }
        switch (rule.getRole()) {
            case VIEWER, OPERATOR -> {}
            case ADMIN -> {
                if (!scopes.isEmpty() || rule.getAllowedCount() > 0) {
                    throw invalid("an administrator may do everything everywhere: leave the scope out, or grant the"
                            + " role operator");
                }
            }
            case NONE, UNRECOGNIZED -> throw invalid("the role must be viewer, operator or admin");
        }
    }

    private static String validated(String grant) {
        try {
            return Grants.validated(grant);
        } catch (IllegalArgumentException e) {
            throw invalid("\"" + grant + "\" cannot be allowed: " + e.getMessage());
        }
    }

    private static void checkSocket(AccessRule rule) {
        if (!SOCKET_NAME.matcher(rule.getSubject()).matches()) {
            throw invalid("a socket's name has 1 to 64 letters, digits, dots, dashes and underscores, and begins with a"
                    + " letter or digit");
        }
        if (rule.getRole() == AccessRule.Role.ADMIN) {
            throw invalid("a socket for administrators is there already: /var/run/docker.sock");
        }
    }

    private static void checkText(String text) {
        if (text.isBlank() || text.length() > TEXT_LENGTH_MAX || text.chars().anyMatch(ControlCharacters::isControl)) {
            throw invalid("names and patterns have 1 to " + TEXT_LENGTH_MAX + " characters, and no control characters");
        }
    }

    private static Access revoked(Access access, String subject) {
        List<AccessRule> left = access.getRulesList().stream()
                .filter(rule -> !rule.getSubject().equals(subject))
                .toList();
        if (left.size() == access.getRulesCount()) {
            throw new CommandException(
                    Code.NOT_FOUND, "no rule is for " + subject + "; \"skep access ls\" shows them all");
        }
        return access.toBuilder().clearRules().addAllRules(left).build();
    }

    private static Access revoked(Access access, RevokedCertificate certificate) {
        if (!FINGERPRINT.matcher(certificate.getFingerprint()).matches()) {
            throw invalid("a certificate is named by its SHA-256 fingerprint, 64 small hexadecimal digits");
        }
        if (!certificate.getName().isEmpty()) {
            checkText(certificate.getName());
        }
        if (access.getRevokedList().stream()
                .anyMatch(known -> known.getFingerprint().equals(certificate.getFingerprint()))) {
            return access;
        }
        if (access.getRevokedCount() >= REVOKED_MAX) {
            throw invalid("there are " + REVOKED_MAX + " revoked certificates already: begin anew with another"
                    + " authority (skep certs init --dir FOLDER)");
        }
        return access.toBuilder().addRevoked(certificate).build();
    }

    private static CommandException invalid(String text) {
        return new CommandException(Code.INVALID_ARGUMENT, text);
    }
}
