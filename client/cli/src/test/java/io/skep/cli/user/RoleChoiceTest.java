package io.skep.cli.user;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.user.UserSummary;
import io.skep.cli.user.RoleChoice.Consent;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RoleChoiceTest {
    private static RoleGrant role(String text) {
        List<String> words = List.of(text.split(" of ", -1));
        return RoleGrant.forStacks("ben", words.getFirst(), words.subList(1, words.size()));
    }

    private static UserSummary user(List<RoleGrant> roles, List<RoleGrant> rules) {
        return new UserSummary("ben", roles, rules, role("viewer"), List.of());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            guest            | SCRIPT   | guest            | false
            viewer of blog   | SCRIPT   | viewer of blog   | false
            viewer           | SCRIPT   | viewer           | false
            operator of blog | SCRIPT   | operator of blog | true
            operator         | SCRIPT   | viewer           | true
            admin            | SCRIPT   | viewer           | true
            admin            | TERMINAL | admin            | true
            admin            | GIVEN    | admin            | false
            """)
    void aFileNeverSilentlyGivesMoreThanAViewer(String has, Consent consent, String gets, boolean warns)
            throws IOException {
        RoleChoice choice = RoleChoice.inherited(user(List.of(role(has)), List.of()), true, consent);
        assertThat(choice.roles()).containsExactly(role(gets));
        assertThat(!choice.warning().isEmpty()).isEqualTo(warns);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            operator of blog | viewer         | true
            viewer of blog   | operator       | true
            operator of blog | viewer of blog | false
            operator of blog | guest          | true
            operator of blog | admin          | false
            operator         | viewer         | false
            """)
    void aRoleThatDropsItsLimitWarns(String has, String gets, boolean warns) {
        String warning =
                "ben is " + has + ", and would become " + gets + " of the whole cluster; to limit the role, use --app";

        assertThat(RoleChoice.widening(user(List.of(role(has)), List.of()), role(gets))
                        .orElse(""))
                .isEqualTo(warns ? warning : "");
    }

    @Test
    void aFurtherPermissionAloneOpensNoOtherStack() {
        UserSummary ben =
                new UserSummary("ben", List.of(role("operator of blog")), List.of(), role("viewer of blog"), List.of());
        RoleChoice choice = RoleChoice.viewer(
                ben, new RoleGrant("ben", "viewer", List.of(), List.of(), List.of(), List.of("environment")));
        assertThat(RoleChoice.describe(choice.roles())).isEqualTo("viewer of blog with environment");
        assertThat(choice.warning()).startsWith("ben was operator of blog");
    }

    @Test
    void ofDifferentRolesAFileInheritsThoseOfTheOtherFilesAndAPasskeyNone() throws IOException {
        List<RoleGrant> rules = List.of(role("viewer of shop"), role("operator of blog"));
        UserSummary ben = user(List.of(rules.getFirst(), rules.getLast(), role("admin")), rules);
        assertThat(RoleChoice.inherited(ben, true, Consent.GIVEN).roles()).isEqualTo(rules);
        assertThatThrownBy(() -> RoleChoice.inherited(ben, false, Consent.GIVEN))
                .hasMessageContaining("skep user role ben");
    }

    @Test
    void aPasskeyDoesNotInheritARoleWithoutItsLabelScope() {
        List<RoleGrant> rules =
                List.of(new RoleGrant("ben", "operator", List.of(), List.of("team=a"), List.of(), List.of()));
        assertThatThrownBy(() -> RoleChoice.inherited(user(rules, rules), false, Consent.GIVEN))
                .hasMessageContaining("operator of team=a");
    }
}
