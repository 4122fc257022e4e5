package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.install.OwnerSteps.Effect;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Runs the same steps with the clients and daemons of the last release and of this build, in all four pairs. */
class ClientDaemonPairsTest {
    private final Lab lab = new Lab("pairs");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void allPairsHaveTheEffectsOfTheRelease() throws Exception {
        EarlierRelease release = EarlierRelease.LAST;
        Future<List<Effect>> released;
        Future<List<Effect>> oldClient;
        Future<List<Effect>> oldDaemon;
        Future<List<Effect>> current;
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            released = threads.submit(owner(1, release::skep, release.skepd())::run);
            oldClient = threads.submit(owner(2, release::skep, EngineKind.skepd())::run);
            oldDaemon = threads.submit(owner(3, LabHost::skep, release.skepd())::run);
            current = threads.submit(owner(4, LabHost::skep, EngineKind.skepd())::run);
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

        assertThat(differences(oldDaemon.get(), expected))
                .as("new client, old daemon")
                .isEmpty();
        assertThat(differences(oldClient.get(), expected))
                .as("old client, new daemon")
                .isEmpty();
        assertThat(differences(current.get(), expected))
                .as("new client, new daemon")
                .isEmpty();
    }

    private static List<String> differences(List<Effect> actual, List<Effect> expected) {
        List<String> differences = new ArrayList<>();
        for (int i = 0; i < expected.size(); i++) {
            List<String> before = expected.get(i).lines();
            List<String> after = actual.get(i).lines();
            if (!after.equals(before)) {
                differences.add("%n%s: %s instead of %s, or another order"
                        .formatted(expected.get(i).step(), without(after, before), without(before, after)));
            }
        }
        return differences;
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
