package io.skep.control.command;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.world;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.RevokedCertificate;
import io.skep.wire.UpdateAccess;
import org.junit.jupiter.api.Test;

class AccessCommandsTest {
    private static final String FINGERPRINT = "0123456789abcdef".repeat(4);
    private static final ApiCaller ROOT =
            ApiCaller.newBuilder().setName("root").setFingerprint(FINGERPRINT).build();

    private final ReplicatedTestState world = world();
    private final TestLeader leader = new TestLeader(world, ids(1));

    private static Command.Builder change(UpdateAccess.Builder change) {
        return Command.newBuilder().setUpdateAccess(change);
    }

    private static Command.Builder grant(String subject, Role role, String... stacks) {
        AccessRule.Builder rule = AccessRule.newBuilder().setSubject(subject).setRole(role);
        for (String stack : stacks) {
            rule.addStacks(stack);
        }
        return change(UpdateAccess.newBuilder().setGrant(rule));
    }

    private static Command.Builder enable(boolean enabled) {
        return change(UpdateAccess.newBuilder().setEnabled(enabled));
    }

    private void assertRefused(Command.Builder command, Code code, String text) {
        CommandException refusal = requireNonNull(leader.attempt(command).error(), "refusal");
        assertThat(refusal.text()).contains(text);
        assertThat(refusal.code()).isEqualTo(code);
    }

    @Test
    void rejectsSelfLockout() {
        assertRefused(enable(true).setCaller(ROOT), Code.FAILED_PRECONDITION, "skep access grant root admin");
        assertRefused(
                enable(true).setCaller(ApiCaller.getDefaultInstance()),
                Code.FAILED_PRECONDITION,
                "no client certificate with a common name");
        leader.run(grant("root", Role.ADMIN).setCaller(ROOT));
        leader.run(enable(true).setCaller(ROOT));

        assertRefused(
                change(UpdateAccess.newBuilder().setRevoke("root")).setCaller(ROOT),
                Code.FAILED_PRECONDITION,
                "this change would lock you out");
        assertRefused(
                change(UpdateAccess.newBuilder()
                                .setRevokeCertificate(
                                        RevokedCertificate.newBuilder().setFingerprint(FINGERPRINT)))
                        .setCaller(ROOT),
                Code.FAILED_PRECONDITION,
                "you are using this certificate");
        // Root on a manager always has access through the local socket.
        leader.run(change(UpdateAccess.newBuilder().setRevoke("root")));
        assertRefused(enable(false).setCaller(ROOT), Code.PERMISSION_DENIED, "it requires the admin role");
        leader.run(enable(false));
        leader.run(grant("anna", Role.VIEWER).setCaller(ROOT));
    }

    @Test
    void grantReplacesSameRuleAndRevokeRemovesAllRulesOfSubject() {
        leader.run(grant("anna", Role.VIEWER, "shop"));
        leader.run(change(UpdateAccess.newBuilder()
                .setGrant(AccessRule.newBuilder()
                        .setSubject("anna")
                        .setRole(Role.VIEWER)
                        .addStacks("shop")
                        .addAllowed("environment"))));
        leader.run(grant("anna", Role.OPERATOR, "wiki"));
        assertThat(CallerPermissions.access(world.state()).getRulesList())
                .extracting(AccessRule::getAllowedCount)
                .containsExactly(1, 0);

        leader.run(change(UpdateAccess.newBuilder().setRevoke("anna")));
        assertThat(CallerPermissions.access(world.state()).getRulesList()).isEmpty();
        assertRefused(
                change(UpdateAccess.newBuilder().setRevoke("anna")),
                Code.NOT_FOUND,
                "no access rule found for anna; list the rules with \"skep access ls\"");
    }

    @Test
    void rejectsInvalidRules() {
        assertRefused(grant("", Role.VIEWER), Code.INVALID_ARGUMENT, "missing subject");
        assertRefused(grant("anna", Role.NONE), Code.INVALID_ARGUMENT, "viewer, operator or admin");
        assertRefused(grant("anna", Role.ADMIN, "shop"), Code.INVALID_ARGUMENT, "the admin role cannot have a scope");
        assertRefused(grant("anna", Role.VIEWER, "\n"), Code.INVALID_ARGUMENT, "no control characters");
        assertRefused(
                change(UpdateAccess.newBuilder()
                        .setGrant(AccessRule.newBuilder()
                                .setSubject("anna")
                                .setRole(Role.OPERATOR)
                                .addAllowed("everything"))),
                Code.INVALID_ARGUMENT,
                "invalid --allow value \"everything\"");
        assertRefused(
                change(UpdateAccess.newBuilder()
                        .setRevokeCertificate(RevokedCertificate.newBuilder().setFingerprint("AB:CD"))),
                Code.INVALID_ARGUMENT,
                "64 lowercase hexadecimal digits");
    }
}
