package io.skep.control.access;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.UnknownFieldSet;
import io.skep.common.label.StackLabels;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Privileges;
import io.skep.wire.RevokedCertificate;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class CallerPermissionsTest {
    private static final ApiCaller ANNA =
            ApiCaller.newBuilder().setName("anna").addGroups("shop").build();

    private static CallerPermissions rights(ApiCaller caller, AccessRule.Builder... rules) {
        Access.Builder access = Access.newBuilder().setEnabled(true);
        List.of(rules).forEach(access::addRules);
        return CallerPermissions.of(access.build(), caller);
    }

    private static AccessRule.Builder rule(String subject, Role role) {
        return AccessRule.newBuilder().setSubject(subject).setRole(role);
    }

    private static Annotations stack(String name) {
        return Annotations.newBuilder().putLabels(StackLabels.NAMESPACE, name).build();
    }

    @Test
    void everyUnrevokedCallerIsAdminWhileAccessControlIsDisabled() {
        Access none = Access.getDefaultInstance();
        assertThat(CallerPermissions.of(none, ANNA).isAdministrator()).isTrue();
        assertThat(CallerPermissions.of(none, ApiCaller.getDefaultInstance()).isAdministrator())
                .isTrue();

        Access revoked = Access.newBuilder()
                .addRevoked(RevokedCertificate.newBuilder().setFingerprint("f"))
                .build();
        CallerPermissions rights = CallerPermissions.of(
                revoked, ANNA.toBuilder().setFingerprint("f").build());
        assertThat(rights.isRevoked()).isTrue();
        assertThat(rights.isAdministrator()).isFalse();
        assertThat(CallerPermissions.of(revoked, ANNA).isAdministrator()).isTrue();
    }

    @Test
    void namesAndGroupsAreDistinct() {
        assertThat(rights(ANNA, rule("group:shop", Role.VIEWER)).highestRole()).isEqualTo(Role.VIEWER);
        assertThat(rights(ANNA, rule("shop", Role.VIEWER)).highestRole()).isEqualTo(Role.NONE);
        assertThat(rights(ANNA, rule("group:anna", Role.VIEWER)).highestRole()).isEqualTo(Role.NONE);
        ApiCaller sly = ApiCaller.newBuilder().setName("group:shop").build();
        assertThat(rights(sly, rule("group:shop", Role.VIEWER)).highestRole()).isEqualTo(Role.NONE);
        // A rule with an empty subject does not match an anonymous caller.
        assertThat(rights(ApiCaller.getDefaultInstance(), rule("", Role.ADMIN)).highestRole())
                .isEqualTo(Role.NONE);
    }

    @Test
    void highestMatchingRoleWins() {
        CallerPermissions rights = rights(
                ANNA,
                rule("anna", Role.VIEWER),
                rule("group:shop", Role.OPERATOR).addStacks("shop*"),
                rule("anna", Role.OPERATOR).addLabels("team=anna"));

        assertThat(rights.roleFor(stack("shop"))).isEqualTo(Role.OPERATOR);
        assertThat(rights.roleFor(stack("shop_eu"))).isEqualTo(Role.OPERATOR);
        assertThat(rights.roleFor(stack("bank"))).isEqualTo(Role.VIEWER);
        assertThat(rights.roleFor(
                        Annotations.newBuilder().putLabels("team", "anna").build()))
                .isEqualTo(Role.OPERATOR);
        assertThat(rights.roleFor(
                        Annotations.newBuilder().putLabels("team", "other").build()))
                .isEqualTo(Role.VIEWER);
        assertThat(rights.isAdministrator()).isFalse();
    }

    @Test
    void ignoresRulesWithUnknownFields() {
        UnknownFieldSet scope = UnknownFieldSet.newBuilder()
                .addField(
                        99,
                        UnknownFieldSet.Field.newBuilder()
                                .addLengthDelimited(ByteString.copyFromUtf8("shop"))
                                .build())
                .build();
        for (Role role : List.of(Role.VIEWER, Role.OPERATOR, Role.ADMIN)) {
            assertThat(rights(ANNA, rule("anna", role).setUnknownFields(scope)).highestRole())
                    .isEqualTo(Role.NONE);
        }
        assertThat(rights(ANNA, rule("anna", Role.ADMIN).addStacks("shop")).highestRole())
                .isEqualTo(Role.NONE);
    }

    @Test
    void onlyAsteriskIsAWildcard() {
        assertThat(CallerPermissions.matches("shop*", "shop")).isTrue();
        assertThat(CallerPermissions.matches("*-eu", "shop-eu")).isTrue();
        assertThat(CallerPermissions.matches("shop", "shop_eu")).isFalse();
        assertThat(CallerPermissions.matches("s.op", "shop")).isFalse();
        assertThat(CallerPermissions.matches("\\E.*", "shop")).isFalse();
    }

    /** Fails for a new spec field until it is either allowed for operators or listed here as denied. */
    @Test
    void everySpecFieldIsKnownOrDenied() {
        Set<String> refused = new TreeSet<>();
        for (Descriptor message : List.of(
                ServiceSpec.getDescriptor(),
                TaskSpec.getDescriptor(),
                ContainerSpec.getDescriptor(),
                Privileges.getDescriptor())) {
            message.getFields().stream()
                    .map(FieldDescriptor::getName)
                    .filter(field -> !ServicePolicy.knownFields().contains(field))
                    .forEach(refused::add);
        }
        assertThat(refused).containsExactly("attachment", "generic", "resource_references");
    }
}
