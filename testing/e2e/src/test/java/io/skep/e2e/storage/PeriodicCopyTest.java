package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Protects an app with periodic copies, and takes its node away. It appends each row to a volume and then to a
 * directory of its project, so a copy that is not of one moment shows. Each host has its own {@link #projects}.
 */
@Tag("privileged")
class PeriodicCopyTest {
    private static final String PROJECT = """
            name: album
            services:
              app:
                image: localhost/bb:1
                pull_policy: never
                stop_grace_period: 100ms
                command:
                  - sh
                  - -c
                  - |
                    touch /db/rows /photos/rows
                    echo $$(($$(wc -l </db/rows) - $$(wc -l </photos/rows))) >/tmp/lead
                    cat /db/rows >/photos/rows
                    while usleep 50000; do echo row >>/db/rows; echo row >>/photos/rows; done
                volumes: ["db:/db", "./photos:/photos", "./settings:/settings", "inbox:/inbox"]
                deploy: {update_config: {monitor: 1s}}
            volumes: {db: , inbox: }
            """;

    private final Lab lab = new Lab("copies");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost home = lab.add(2, "--disk", "4G");
    private final LabHost standby = lab.add(3, "--disk", "4G");
    private final Path projects = lab.state().resolve("projects");
    private final Path usb = lab.state().resolve("usb");

    @BeforeEach
    void deploy() throws IOException {
        Files.createDirectories(projects);
        Files.createDirectories(usb);
        Path image = lab.state().resolve("image.tar");
        lab.hosts("image", image.toString(), "localhost/bb:1");
        lab.hosts().parallelStream().forEach(host -> {
            boot(host);
            host.load(image);
        });
        swarm.init(manager);
        List.of(home, standby).forEach(host -> swarm.join(host, "worker"));
        swarm.assertAllReady(manager);
        manager.docker("node", "update", "--availability=drain", manager.name()).expect();
        shell(standby, "mkfs.ext4 -q %1$s.img 1G; mount -o loop %1$s.img %1$s".formatted(usb));
        Path file = Files.writeString(lab.state().resolve("compose.yaml"), PROJECT);
        shell(
                home,
                "mkdir -p album/photos; cd album; cp " + file + " .; echo dark >settings; echo beach >photos/first");
        composeUp("");
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void failsOverAfterAPowerCutAndReturnsHome() {
        protect("--accept-loss=1h");
        inTask(home, "echo copied >/photos/second");
        copyNow().expect();
        inTask(home, "echo late >/photos/third; sync /photos/third /photos");

        cutPower();
        awaitApp(standby);
        assertThat(inTask(standby, "cat /settings /photos/first /photos/second; test ! -e /photos/third"))
                .isEqualTo("dark\nbeach\ncopied");
        assertThat(shell(standby, "realpath album/photos")).startsWith(usb.toString());

        home.powerOn();
        home.reconnect();
        boot(home);
        Await.untilPrints(() -> manager.skep("volume", "inspect", projects + "/album/photos"), "third");
        composeUp("--force-recreate");
        assertThat(home.docker("ps", "-q").expect()).isEmpty();
        inTask(standby, "echo away >/photos/fourth; echo away >/db/note");
        manager.skep("app", "failback", "album").expect();
        composeUp("");

        assertThat(inTask(home, "cat /db/note")).isEqualTo("away");
        assertThat(shell(home, "cat album/photos/fourth album/photos.replaced-*/third"))
                .isEqualTo("away\nlate");
    }

    @Test
    void anAppGetsOneMethod() {
        manager.skep("volume", "replicate", "--detach", "album_db").expect();
        assertThat(manager.skep("app", "protect", "album", "-y").expectFailure())
                .contains("disagree after a failover", "skep volume replicate --undo album_db");

        manager.skep("volume", "replicate", "--undo", "album_db").expect();
        assertThat(manager.skep("app", "protect", "album", "-y", "--method=sync")
                        .expect())
                .containsPattern("album_db +periodic")
                .containsPattern("album/photos +periodic");
    }

    @Test
    void theOldWriterHasStoppedBehindAPartitionAndWithoutItsDaemon() {
        protect("--accept-loss=1h");

        home.disconnect();
        awaitApp(standby);
        String rows = rows(home);
        assertThat(home.docker("ps", "--format={{.State}}").expect()).isEqualTo("paused");
        home.reconnect();
        Await.untilPrintsOnly(() -> home.docker("ps", "-q"), "");
        assertThat(rows(home)).isEqualTo(rows);

        protect();
        standby.kill();
        awaitDown(standby);
        awaitApp(home);
        rows = rows(standby);
        standby.restart();
        Await.untilPrintsOnly(() -> standby.docker("ps", "-q"), "");
        assertThat(rows(standby)).isEqualTo(rows);
    }

    @Test
    void theAppOutlastsItsLeaseWithoutTheManagerOrAfterAnOrderlyStop() {
        protect();

        manager.kill();
        awaitWritesBeyondALease();
        manager.restart();
        copyNow().expect();
        home.stop();
        awaitWritesBeyondALease();
        awaitDown(home);

        assertThat(manager.skep("app", "failover", "album", "-y").expectFailure())
                .contains("--node-is-off");
    }

    @Test
    void emptiedDataIsKeptAndNoFailedPassHarmsTheCopy() {
        inTask(home, "echo letter >/inbox/scan");
        protect();

        inTask(home, "rm /inbox/scan; echo invoice >/db/filed");
        copyNow().expect();
        assertThat(shell(standby, "cat " + usb + "/skep-standby/album_db-*/data/filed"))
                .isEqualTo("invoice");
        assertThat(shell(standby, "ls " + usb + "/skep-standby/album_inbox-*/data"))
                .isEmpty();
        assertThat(formerFiles("volume album_inbox").resolve("scan")).hasContent("letter");
        manager.skep("volume", "replicate", "album_inbox", "--accept-empty").expect();

        shell(home, "cd album; mv photos real; mkdir photos; touch photos/fresh");
        copyNow().expect();
        assertThat(formerFiles("album/photos").resolve("first")).hasContent("beach");
        shell(home, "cd album; rm -r photos; mv real photos");

        copyNow().expect();
        shell(standby, "umount " + usb);
        Await.untilContains(
                () -> manager.skep("node", "preview-loss", home.name()).out(), "which is not mounted");
        assertThat(copyNow().expectFailure()).contains(usb + ", which is not mounted");
        shell(standby, "mount -o loop %1$s.img %1$s; fallocate -l 900M %1$s/filler".formatted(usb));
        inTask(home, "head -c 100000000 /dev/urandom >/photos/film");
        assertThat(copyNow().expectFailure()).contains("free up space");

        home.impair(0, 200, 0);
        shell(standby, "rm " + usb + "/filler");
        manager.skep("volume", "replicate", "album_db", "--now", "--detach").expect();
        Await.until(
                "a part of the film has arrived",
                LabSwarm.SOON,
                () -> !shell(standby, "find " + usb + " -path '*/staged/*' -size +1M")
                        .isEmpty(),
                standby::diagnostics);
        cutPower();
        manager.skep("app", "failover", "album", "-y").expect();

        awaitApp(standby);
        assertThat(inTask(standby, "ls /photos")).isEqualTo("first\nrows");
    }

    private void boot(LabHost host) {
        shell(
                host,
                "mkdir -p %1$s; mount --bind %1$s $PWD"
                        .formatted(host.directory().resolve("data/projects")));
        host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
    }

    /** A host without power is silent. Closed connections would look like a restart of its daemon. */
    private void cutPower() {
        home.disconnect();
        lab.losePower(List.of(home));
        awaitDown(home);
    }

    private void awaitDown(LabHost host) {
        Await.untilContains(() -> swarm.node(manager, host), "Down");
    }

    private void composeUp(String options) {
        shell(
                home,
                "cd album; DOCKER_HOST=" + manager.socket() + " " + System.getProperty("skep.home")
                        + "/bin/skep compose up -d --wait " + options);
    }

    private void protect(String... options) {
        manager.skep(Stream.concat(
                                Stream.of("app", "protect", "album", "-y", "--pause=always", "--standby-dir=" + usb),
                                Stream.of(options))
                        .toArray(String[]::new))
                .expect();
    }

    /** Exports the old data that the status names, and returns its directory. */
    private Path formerFiles(String title) {
        String status = manager.skep("status", "--all").out();
        Matcher kept = Pattern.compile(title + " was emptied or replaced; node " + standby.name()
                        + " keeps its former files in volume (\\S+) until")
                .matcher(status);
        assertThat(kept.find()).as(status).isTrue();
        assertThat(manager.skep("volume", "ls").expect()).contains(kept.group(1));
        Path directory = lab.state().resolve(kept.group(1));
        manager.skep("volume", "export", kept.group(1), directory.toString()).expect();
        return directory;
    }

    private Shell.Result copyNow() {
        return manager.skep("volume", "replicate", "album_db", "--now");
    }

    /** Waits until the app runs on a host, and checks that it has found the data of one moment. */
    private void awaitApp(LabHost host) {
        Await.untilEquals(
                "the app has moved",
                LabSwarm.SOON,
                List.of("album_app.1 " + host.name()),
                () -> swarm.runningTasks(manager, "album_app"));
        assertThat(inTask(host, "until [ -s /tmp/lead ]; do usleep 10000; done; cat /tmp/lead"))
                .isIn("0", "1");
    }

    /** These rows take at least 18 seconds. */
    private void awaitWritesBeyondALease() {
        int wanted = Integer.parseInt(rows(home)) + 360;
        Await.untilMatches(
                "the app keeps writing", LabSwarm.SOON, () -> Integer.parseInt(rows(home)), rows -> rows > wanted);
    }

    private String rows(LabHost host) {
        return shell(host, "wc -l <album/photos/rows");
    }

    private String inTask(LabHost host, String script) {
        return host.docker("exec", host.docker("ps", "-q").expect(), "sh", "-ec", script)
                .expect();
    }

    private String shell(LabHost host, String script) {
        return host.exec("sh", "-ec", "cd " + projects + "; " + script).expect();
    }
}
