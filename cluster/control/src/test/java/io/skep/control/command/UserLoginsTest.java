package io.skep.control.command;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.access.login.Person;
import io.skep.control.access.login.UserApps;
import io.skep.control.access.login.UserCredential;
import io.skep.control.deployment.follow.FollowStatus;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.FollowedStack;
import io.skep.wire.Passkey;
import io.skep.wire.ProxyRoute;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateDashboardLogins;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Follows a user's role and credentials through the leader's commands. */
class UserLoginsTest {
    private static final String FILE = "a".repeat(64);
    private static final String FILE_ID = "a".repeat(25);

    private final ReplicatedTestState world = ControlFixtures.world();
    private final TestLeader leader = new TestLeader(world, ControlFixtures.ids(1));

    private static AccessRule role(Role role, String... stacks) {
        return AccessRule.newBuilder()
                .setSubject("ben")
                .setRole(role)
                .addAllStacks(List.of(stacks))
                .build();
    }

    private static Command.Builder access(Consumer<UpdateAccess.Builder> change) {
        Command.Builder command = Command.newBuilder();
        change.accept(command.getUpdateAccessBuilder());
        return command;
    }

    private void addFile(AccessRule role) {
        leader.run(
                access(change -> change.getAddUserBuilder().setFingerprint(FILE).setRule(role)));
    }

    private void invite(String id, AccessRule role) {
        Command.Builder command = Command.newBuilder();
        UpdateDashboardLogins.Invite.Builder invite =
                command.getUpdateDashboardLoginsBuilder().getInviteBuilder();
        invite.getLifetimeBuilder().setSeconds(60);
        invite.getLoginBuilder()
                .setId(id)
                .setUser(role.getSubject())
                .setRole(role.getRoleValue())
                .addAllStacks(role.getStacksList())
                .setSessionLifetime(invite.getLifetime())
                .getInvitationBuilder()
                .setHash(ByteString.copyFromUtf8(id));
        leader.run(command);
    }

    private ApiCaller addPasskey(String id, AccessRule role) {
        invite(id, role);
        Command.Builder command = Command.newBuilder();
        command.getUpdateDashboardLoginsBuilder()
                .getRegisterBuilder()
                .setInvitationHash(ByteString.copyFromUtf8(id))
                .setPasskey(Passkey.getDefaultInstance());
        leader.run(command);
        return DashboardLogins.caller(
                requireNonNull(leader.state().dashboardLogins().get(id)));
    }

    private Person ben() {
        return Person.find(leader.state(), world.now(), "ben").orElseThrow();
    }

    private String refusal(Command.Builder command) {
        return requireNonNull(leader.attempt(command).error()).text();
    }

    @Test
    void aPasskeyOpensOnlyTheAppsOfItsInvitation() {
        addPasskey("phone", role(Role.NONE, "photos", "nas.home"));
        assertThat(admitted("photos", "p.home")).isEmpty();
        assertThat(admitted("", "nas.home")).isEmpty();
        assertThat(admitted("notes", "n.home")).containsExactly("!");
        addPasskey("other", role(Role.ADMIN).toBuilder().setSubject("anna").build());
        assertThat(admitted("notes", "n.home")).containsExactly("anna");
        assertThat(ben().defaultRole()).isEqualTo(role(Role.NONE, "nas.home", "photos"));

        leader.run(access(change -> change.setRemoveUser("ben")));
        addPasskey("successor", role(Role.VIEWER, "notes"));
        assertThat(admitted("photos", "p.home", "ben")).containsExactly("!");
        assertThat(admitted("notes", "n.home", "ben")).containsExactly("ben");
    }

    @Test
    void aUserFromBeforeTheUpgradeKeepsAllApps() {
        addPasskey("phone", role(Role.OPERATOR, "blog"));
        leader.change(transaction -> transaction.put(
                Kind.DASHBOARD_LOGIN,
                requireNonNull(leader.state().dashboardLogins().get("phone")).toBuilder()
                        .clearLimitsApps()
                        .build()));
        addPasskey("laptop", role(Role.OPERATOR, "blog"));
        leader.run(access(change -> change.setRemoveUser("phone")));

        assertThat(admitted("notes", "n.home")).isEmpty();
    }

    /** Returns the users that the proxies get for a route of a project or a device; none for all. */
    private List<String> admitted(String project, String host, String... listed) {
        ProxyRoute.Builder route = ProxyRoute.newBuilder().setHost(host);
        route.getOptionsBuilder().getLoginBuilder().addAllUsers(List.of(listed));
        if (!project.isEmpty()) {
            route.getProjectBuilder().setProject(project);
        }
        new UserApps(leader.state()).restrict(route);
        return route.getOptions().getLogin().getUsersList();
    }

    @Test
    void differentRolesStayUntilOneIsSet() {
        addFile(role(Role.OPERATOR, "blog"));
        ApiCaller phone = addPasskey("phone", role(Role.VIEWER, "shop"));
        assertThat(ben().roles()).containsExactly(role(Role.OPERATOR, "blog"), role(Role.VIEWER, "shop"));
        assertThat(ben().defaultRole()).isEqualTo(role(Role.VIEWER, "blog", "shop"));

        leader.run(access(change -> change.setSetRole(role(Role.NONE))));
        assertThat(ben().roles()).containsExactly(role(Role.NONE));
        assertThat(ben().rules()).isEmpty();
        assertThat(ben().defaultRole()).isEqualTo(role(Role.NONE));
        assertThat(DashboardLogins.isCurrent(leader.state(), phone)).isFalse();

        leader.run(access(change -> change.setSetRole(role(Role.ADMIN))));
        assertThat(ben().roles()).containsExactly(role(Role.ADMIN)).isEqualTo(ben().rules());
        assertThat(ben().defaultRole()).isEqualTo(role(Role.VIEWER));
    }

    @Test
    void theRoleOutlastsALostPasskeyAndAnExpiredInvitation() {
        addPasskey("phone", role(Role.ADMIN));
        leader.run(access(change -> change.setRemoveUser("phone")));
        assertThat(ben().credentials()).isEmpty();
        assertThat(ben().roles()).containsExactly(role(Role.ADMIN));

        invite("second", role(Role.VIEWER, "blog"));
        leader.advance(Duration.ofMinutes(2));
        assertThat(ben().roles()).containsExactly(role(Role.VIEWER, "blog"));
        invite("other", role(Role.NONE).toBuilder().setSubject("anna").build());
        assertThat(leader.state().dashboardLogins().get("second")).isNull();
        assertThat(ben().roles()).containsExactly(role(Role.VIEWER, "blog"));

        leader.run(access(change -> change.setRemoveUser("ben")));
        assertThat(Person.all(leader.state(), world.now())).map(Person::name).containsExactly("anna");
    }

    @Test
    void aFormerRoleDoesNotReturn() {
        invite("mistake", role(Role.ADMIN));
        addPasskey("phone", role(Role.NONE));
        leader.advance(Duration.ofMinutes(2));
        leader.run(access(change -> change.setRemoveUser("phone")));
        assertThat(ben().roles()).containsExactly(role(Role.NONE));
    }

    @Test
    void aFollowedStackHasItsOwnersNewRole() {
        ApiCaller owner = addPasskey("phone", role(Role.OPERATOR, "blog"));
        leader.change(transaction -> transaction.put(
                Kind.FOLLOWED_STACK,
                FollowedStack.newBuilder().setId("blog").setOwner(owner).build()));
        leader.run(access(change -> change.setSetRole(role(Role.ADMIN))));
        assertThat(suspension()).isNull();
        assertThat(ben().rules()).as("rules for certificates").isEmpty();
        leader.run(access(change -> change.setSetRole(role(Role.VIEWER))));
        assertThat(suspension()).contains("may no longer deploy");
    }

    private @Nullable String suspension() {
        return FollowStatus.suspension(
                leader.state(),
                requireNonNull(leader.state().table(Kind.FOLLOWED_STACK).get("blog")));
    }

    @Test
    void theUseOfAFileIsStoredHourlyAndOutsideTheClusterObject() {
        addFile(role(Role.VIEWER));
        Cluster cluster = leader.state().cluster();
        assertThat(ben().credentials().getFirst().lastUsedAt()).isNull();
        Instant first = world.now();
        assertThat(useAfter(Duration.ZERO)).isEqualTo(first);
        assertThat(leader.state().cluster()).isEqualTo(cluster);
        assertThat(useAfter(Duration.ofMinutes(59))).isEqualTo(first);
        assertThat(useAfter(Duration.ofMinutes(1))).isEqualTo(first.plus(Duration.ofHours(1)));

        addPasskey("phone", role(Role.ADMIN));
        leader.run(Command.newBuilder()
                .setUpdateDashboardLogins(UpdateDashboardLogins.newBuilder().setRevoke("ben")));
        assertThat(ben().credentials()).map(UserCredential::lastUsedAt).containsExactly(world.now());
        assertThat(ben().roles()).containsExactly(role(Role.VIEWER));
    }

    private @Nullable Instant useAfter(Duration time) {
        leader.advance(time);
        leader.run(access(change -> change.setUsedCertificate(FILE)));
        return ben().credentials().getFirst().lastUsedAt();
    }

    @Test
    void namesCredentials() {
        addFile(role(Role.VIEWER));
        addPasskey("k3x9z", role(Role.VIEWER));
        assertThat(ben().credentials()).map(UserCredential::name).containsExactly("file-aaaa", "passkey-k3x9");
        leader.run(rename(FILE_ID, "laptop"));
        leader.run(rename("k3x9z", "old phone"));
        assertThat(ben().credentials()).map(UserCredential::name).containsExactly("laptop", "old phone");
        assertThat(refusal(rename("k3x9z", "a\nb"))).startsWith("invalid credential name");
        assertThat(refusal(rename("other", "a"))).startsWith("credential other not found");
    }

    private static Command.Builder rename(String id, String name) {
        return access(change -> change.getRenameBuilder().setId(id).setName(name));
    }

    @Test
    void rejectsInvalidRoleChanges() {
        addFile(role(Role.ADMIN));
        ApiCaller file =
                ApiCaller.newBuilder().setName("ben").setFingerprint(FILE).build();
        for (ApiCaller caller : List.of(file, addPasskey("phone", role(Role.ADMIN)))) {
            assertThat(refusal(access(change -> change.setSetRole(role(Role.VIEWER)))
                            .setCaller(caller)))
                    .startsWith("this change would lock you out");
        }
        assertThat(refusal(access(
                        change -> change.setSetRole(role(Role.NONE).toBuilder().addAllowed("port:80")))))
                .startsWith("the guest role cannot have --allow values");
        assertThat(refusal(access(change -> change.getSetRoleBuilder().setSubject("Ben"))))
                .startsWith("user Ben not found (did you mean ben?)");
        assertThat(ben().roles()).containsExactly(role(Role.ADMIN));
    }
}
