package io.skep.architecture;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.architecture.ClassGraph.MainClass;
import io.skep.architecture.ClassGraph.Reference;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Checks the dependency rules that Maven cannot: between packages, and between the groups of modules. */
class PackageOrderTest {
    private static final ClassGraph GRAPH = new ClassGraph();

    /** The other groups that the modules of a group may use. */
    private static final Map<String, List<String>> ALLOWED_GROUPS = Map.of(
            "base", List.of(),
            "cluster", List.of("base"),
            "runtime", List.of("base"),
            "server", List.of("base", "cluster", "runtime"),
            "client", List.of("base", "cluster", "runtime", "server"),
            "testing", List.of("base", "cluster", "runtime", "server", "client"));

    @Test
    void packagesFormNoCycle() {
        Map<String, Set<String>> uses = GRAPH.references().stream()
                .collect(groupingBy(
                        each -> each.from().packageName(),
                        mapping(each -> each.to().packageName(), toSet())));
        assertThat(uses.get("io.skep.network")).contains("io.skep.network.kernel");
        assertThat(GRAPH.references())
                .filteredOn(each -> !each.from().packageName().equals(each.to().packageName()))
                .filteredOn(each ->
                        reaches(uses, each.to().packageName(), each.from().packageName(), new HashSet<>()))
                .isEmpty();
    }

    /** Every other part of {@code control.data} builds on these packages. */
    @Test
    void theQueriesOnDataFormNoCycleOfClasses() {
        List<Reference> references = GRAPH.references().stream()
                .filter(each -> each.from().packageName().matches("io.skep.control.data(.mount|.volume)?"))
                .toList();
        Map<String, Set<String>> uses = references.stream()
                .collect(groupingBy(
                        each -> each.from().name(), mapping(each -> each.to().name(), toSet())));

        assertThat(references)
                .isNotEmpty()
                .filteredOn(each -> reaches(uses, each.to().name(), each.from().name(), new HashSet<>()))
                .isEmpty();
    }

    @Test
    void groupsOfModulesUseOnlyLowerGroups() {
        assertThat(GRAPH.references())
                .filteredOn(each -> !group(each.from()).equals(group(each.to())))
                .isNotEmpty()
                .allMatch(PackageOrderTest::isAllowed);
    }

    /** Keeps {@code skep} usable on a machine that runs no daemon. */
    @Test
    void theClientDoesNotReachTheDaemonOrTheEngine() {
        Map<String, Set<String>> uses = GRAPH.references().stream()
                .collect(groupingBy(
                        each -> each.from().module(), mapping(each -> each.to().module(), toSet())));
        assertThat(List.of("server/config", "server/daemon", "server/api", "runtime/engine", "runtime/containerd"))
                .filteredOn(module -> reaches(uses, "client/cli", module, new HashSet<>()))
                .containsExactly("server/config");
    }

    /** The client archive lacks these modules. Maven cannot check raft, on which the store depends. */
    @Test
    void theClientUsesNoClassOfTheControlPlaneOrTheNetwork() {
        Map<MainClass, List<MainClass>> uses =
                GRAPH.references().stream().collect(groupingBy(Reference::from, mapping(Reference::to, toList())));
        Set<MainClass> reached = new HashSet<>();
        Deque<MainClass> pending = new ArrayDeque<>(GRAPH.types().stream()
                .filter(type -> group(type).equals("client"))
                .toList());
        while (!pending.isEmpty()) {
            MainClass type = pending.pop();
            if (reached.add(type)) {
                pending.addAll(uses.getOrDefault(type, List.of()));
            }
        }

        assertThat(reached.stream().map(MainClass::module).distinct())
                .contains("cluster/store")
                .doesNotContain(
                        "cluster/raft", "cluster/control", "runtime/gossip", "runtime/network", "server/backup");
    }

    @Test
    void classNamesAreUnique() {
        assertThat(GRAPH.types().stream().map(MainClass::simpleName).filter(name -> !name.equals("Main")))
                .isNotEmpty()
                .doesNotHaveDuplicates();
    }

    private static boolean isAllowed(Reference reference) {
        return ALLOWED_GROUPS.getOrDefault(group(reference.from()), List.of()).contains(group(reference.to()));
    }

    private static String group(MainClass type) {
        return type.module().substring(0, type.module().indexOf('/'));
    }

    private static boolean reaches(Map<String, Set<String>> uses, String from, String to, Set<String> seen) {
        return from.equals(to)
                || (seen.add(from)
                        && uses.getOrDefault(from, Set.of()).stream().anyMatch(next -> reaches(uses, next, to, seen)));
    }
}
