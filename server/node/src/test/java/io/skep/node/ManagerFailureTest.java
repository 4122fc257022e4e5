package io.skep.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeCondition;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ManagerFailureTest {
    @Test
    void reportsAFatalRaftErrorUntilTheRestart(@TempDir Path root) throws Exception {
        Set<Thread> before = new HashSet<>(Thread.getAllStackTraces().keySet());
        try (TestNodes hosts = new TestNodes(root)) {
            hosts.start(1);
            hosts.init(1, false);
            assertThat(failures(hosts)).isEmpty();

            Thread.getAllStackTraces().keySet().stream()
                    .filter(thread ->
                            !before.contains(thread) && thread.getName().equals("raft-events"))
                    .forEach(Thread::interrupt);

            TestNodes.await("the failure is reported", () -> !failures(hosts).isEmpty());
            assertThat(failures(hosts))
                    .containsExactly(
                            "this manager left the quorum after a fatal Raft error: a Raft thread was interrupted; fix: restart the daemon on this node: systemctl restart skepd");

            hosts.stop(1);
            hosts.start(1);
            TestNodes.await(
                    "the manager serves reads", () -> hosts.tryRead(1).nodes().size() == 1);
            assertThat(failures(hosts)).isEmpty();
        }
    }

    private static List<String> failures(TestNodes hosts) {
        return hosts.node(1).conditions().stream()
                .map(active -> active.condition())
                .filter(condition -> condition.type() == NodeCondition.Type.MANAGER_FAILED)
                .map(NodeCondition::text)
                .toList();
    }
}
