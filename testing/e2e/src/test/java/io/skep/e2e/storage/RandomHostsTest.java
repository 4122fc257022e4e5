package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Backs up hosts with the layouts of home labs while their apps write, destroys them, and recovers them on empty hosts
 * without a registry. It compares everything. {@code -Dskep.random.hosts=N} tries N hosts from
 * {@code -Dskep.random.seed}.
 */
class RandomHostsTest {
    private static final Path SCRIPTS = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/home-lab");

    private static final AtomicInteger LABS = new AtomicInteger();

    private final ShopServer shop = new ShopServer("rh" + LABS.incrementAndGet());
    private final Path home = shop.lab.state().resolve("home");

    @AfterEach
    void close() {
        shop.close();
    }

    static LongStream seeds() {
        long first = Long.getLong("skep.random.seed", 1);
        return LongStream.range(first, first + Long.getLong("skep.random.hosts", 2));
    }

    private static List<String> layouts() throws IOException {
        return Pattern.compile("(?m)^layout_(\\w+)\\(\\)")
                .matcher(Files.readString(SCRIPTS.resolve("layouts")))
                .results()
                .map(found -> found.group(1))
                .toList();
    }

    @Test
    void aHostWithAllLayoutsComesBack() throws IOException {
        recover(layouts(), 0);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    @Execution(ExecutionMode.CONCURRENT)
    void aRandomHostComesBack(long seed) throws IOException {
        List<String> layouts = new ArrayList<>(layouts());
        Random random = new Random(seed);
        Collections.shuffle(layouts, random);
        recover(layouts.subList(0, 2 + random.nextInt(4)), seed);
    }

    private void recover(List<String> layouts, long seed) throws IOException {
        LabHost lost = shop.startEmpty();
        lost.load(shop.lab.image());
        prepare(lost, layouts);
        sh(
                lost,
                "RANDOM=" + seed + "; . " + SCRIPTS.resolve("layouts") + "; "
                        + layouts.stream()
                                .map(layout -> "cd $HOME/apps; layout_" + layout)
                                .collect(Collectors.joining("; ")));
        List<String> before = describe(lost);
        assertThat(sh(
                        lost,
                        "skep backup configure --repository $RESTIC_REPOSITORY; skep backup run; skep backup status"))
                .as("%s", layouts)
                .doesNotContain("Missing", "Left out", "several moments");

        lost.powerOff();
        Shell.run("rm", "-rf", home.toString()).expect();
        LabHost fresh = shop.lab.add(2);
        fresh.startWithContainers();
        prepare(fresh, layouts);
        assertThat(sh(fresh, "skep recover --yes --repository $RESTIC_REPOSITORY --advertise-addr " + fresh.address()))
                .as("%s", layouts)
                .contains("All apps in the backup answer")
                .doesNotContain("WARNING");

        assertSame(describe(fresh), before);
        if (layouts.contains("database")) {
            assertOneMoment(fresh, "$HOME/apps/bound");
        }
        if (layouts.contains("stack")) {
            assertOneMoment(fresh, "$(docker volume inspect --format '{{.Mountpoint}}' stack_data)");
        }
        assertThat(sh(fresh, """
                        for name in $(compose ls --quiet); do
                          cd "$(docker ps --filter label=com.docker.compose.project=$name --format '{{.Label "com.docker.compose.project.working_dir"}}' | head -1)"
                          [ ! -e compose.yaml ] || { compose up -d $([ ! -e partly-up ] || echo web) && compose build; }
                        done""")).doesNotContain("Recreate", "Creating", "Starting");
    }

    /** Gives a host an empty home directory, with an empty disk in it if a layout has one. */
    private void prepare(LabHost host, List<String> layouts) throws IOException {
        Files.createDirectories(home.resolve("apps"));
        if (layouts.contains("disk")) {
            sh(
                    host,
                    "mkdir -p disk%1$d $HOME/apps/photos/data/disk; mount --bind disk%1$d $HOME/apps/photos/data/disk"
                            .formatted(host.number()));
        }
    }

    private List<String> describe(LabHost host) {
        return sh(host, ". " + SCRIPTS.resolve("describe")).lines().toList();
    }

    private static void assertSame(List<String> after, List<String> before) {
        assertThat(Stream.concat(
                        before.stream().filter(line -> !after.contains(line)).map(line -> "\n- " + line),
                        after.stream().filter(line -> !before.contains(line)).map(line -> "\n+ " + line)))
                .isEmpty();
        assertThat(after).isEqualTo(before);
    }

    private void assertOneMoment(LabHost host, String directory) {
        String found = Await.untilMatches(
                "the writer's start",
                Duration.ofMinutes(1),
                () -> sh(host, "cat " + directory + "/busy/found"),
                text -> text.matches("[1-9]\\d* \\d+"));
        List<Integer> counts =
                Stream.of(found.split(" ", -1)).map(Integer::valueOf).toList();
        assertThat(counts.getFirst() - counts.getLast()).isBetween(0, 1);
    }

    /** Runs a script in the host's mount namespace. */
    private String sh(LabHost host, String script) {
        return host.exec(
                        Duration.ofMinutes(15),
                        shop.asOwner(host, "export HOME=" + home + "; " + script)
                                .toArray(String[]::new))
                .expect();
    }
}
