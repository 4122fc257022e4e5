package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the edits of a host's entry that would cut a node off from its data. */
final class MemberChangesTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            daemon: {data-root: /ssd}                 | node: worker                              | because /var/lib/skep has
            engine: docker, daemon: {data-root: /ssd} | node: worker                              | because /var/lib/docker has
            daemon: {data-root: /ssd}                 | ''                                        |
            daemon: {data-root: /var/lib/skep/}       | node: worker                              |
            daemon: {data-root: /ssd}                 | node: worker, settings: {data-root: /ssd} |
            role: witness                             | node: follower                            | skep node drain elm
            role: witness                             | node: follower, settings: {engine: none}  |
            role: witness                             | ''                                        |
            """)
    void areRefusedOnlyForAMemberThatHasData(String entry, String observed, String problem, @TempDir Path directory)
            throws IOException {
        ClusterPlan plan = new PlanScenario(directory)
                .host("oak", "role: manager", "node: leader")
                .host("elm", entry, observed)
                .plan("");

        if (problem == null) {
            assertThat(plan.problems()).isEmpty();
        } else {
            assertThat(plan.problems()).singleElement().asString().contains(problem);
        }
    }
}
