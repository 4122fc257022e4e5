package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Keeps the daemon and its clients from going around the typed routes of {@code api-types}. */
class SharedApiTypesTest {
    private static final Pattern PATH = Pattern.compile("\"([A-Z]+ )?/skep/");

    @Test
    void onlyTheTableOfPermissionsSpellsOutAPath() {
        assertThat(Project.modules().stream()
                        .filter(module -> !module.equals("base/api-types"))
                        .flatMap(module -> Project.files(Project.ROOT.resolve(module + "/src/main"), ".java").stream())
                        .filter(source -> PATH.matcher(Project.read(source)).find())
                        .map(source -> source.getFileName().toString()))
                .containsExactly("RoutePermissions.java");
    }
}
