package io.skep.e2e.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.contract.OwnerSteps.Effect;
import io.skep.e2e.install.EarlierRelease;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Runs the same steps with the clients and daemons of the last release and of this build, in all four pairs. */
@ExtendWith(FailureDiagnostics.class)
class ClientDaemonPairsTest {
    private static final EarlierRelease RELEASE = EarlierRelease.V0_4_0;

    private final Lab lab = new Lab("pairs");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void allPairsHaveTheEffectsOfTheRelease() throws Exception {
        Future<List<Effect>> released;
        Map<String, Future<List<Effect>>> others = new LinkedHashMap<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            released = threads.submit(owner(1, RELEASE::skep, RELEASE.skepd())::run);
            others.put("old client, new daemon", threads.submit(owner(2, RELEASE::skep, EngineKind.skepd())::run));
            others.put("new client, old daemon", threads.submit(owner(3, LabHost::skep, RELEASE.skepd())::run));
            others.put("new client, new daemon", threads.submit(owner(4, LabHost::skep, EngineKind.skepd())::run));
        }

        // Four pairs that fail alike must not pass.
        List<Effect> expected = released.get();
        assertThat(expected)
                .map(effect -> "%s, exit %d: %s"
                        .formatted(effect.step(), effect.exitCode(), effect.data())
                        .strip())
                .containsExactlyElementsOf("""
                init, exit 0:
                pin, exit 0:
                deploy, exit 0: 1 token-1 word-1 default
                deploy again, exit 0: 1 token-1 word-1 edited added a cached
                update, exit 0: 2 token-2 word-2 edited added a cached
                roll back, exit 0: 1 token-1 word-1 edited added a cached
                safe update, exit 0: 3 token-3 word-3 edited added a cached
                roll back the data, exit 0: 1 token-1 word-1 edited added a cached
                failing safe update, exit 1: 1 token-1 word-1 edited added a cached
                rotate, exit 0: 1 rotated word-1 edited added a cached
                stop, exit 0:
                start, exit 0: 1 rotated word-1 edited added a cached
                configure backups, exit 0: 1 rotated word-1 edited added a cached
                back up, exit 0: 1 rotated word-1 edited added a cached
                remove a volume in use, exit 1: 1 rotated word-1 edited added a c cached
                restore, exit 0: 1 rotated word-1 edited added a cached
                remove, exit 0:
                redeploy, exit 0: 4 token-4 word-4 edited added a cached
                remove with volumes, exit 0:
                """.lines().toList());

        List<String> differences = new ArrayList<>();
        for (Map.Entry<String, Future<List<Effect>>> pair : others.entrySet()) {
            for (int i = 0; i < expected.size(); i++) {
                List<String> before = expected.get(i).lines();
                List<String> after = pair.getValue().get().get(i).lines();
                if (!after.equals(before)) {
                    differences.add("%n%s, %s: %s instead of %s"
                            .formatted(
                                    pair.getKey(),
                                    expected.get(i).step(),
                                    without(after, before),
                                    without(before, after)));
                }
            }
        }
        assertThat(differences).isEmpty();
    }

    private static List<String> without(List<String> lines, List<String> others) {
        List<String> rest = new ArrayList<>(lines);
        others.forEach(rest::remove);
        return rest;
    }

    private OwnerSteps owner(int number, BiFunction<LabHost, String[], Shell.Result> client, String skepd) {
        LabHost host = lab.add(number);
        host.startRelease(skepd);
        host.load(lab.image());
        return new OwnerSteps(host, client);
    }
}
