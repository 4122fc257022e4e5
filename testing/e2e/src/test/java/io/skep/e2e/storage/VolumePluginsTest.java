package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Tests volume plugins with {@code rclone serve docker}, whose remote is a local directory. */
@Order(Integer.MAX_VALUE)
class VolumePluginsTest {
    private final Lab lab = new Lab("vplug");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost host = lab.add(1);
    private final Path remote = host.directory().resolve("remote");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void servesContainersAndServices() throws IOException {
        Files.createDirectories(remote);
        startPlugin();
        host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
        host.load(lab.image());
        swarm.init(host);

        nodeReportsItsDrivers();
        containersUseTheVolume();
        serviceKeepsItsMountThroughARestart();
        hungPluginBlocksOnlyItsOwnVolumes();
        taskWaitsForAPluginThatIsDown();
        managedPluginsAndCsiAreRejected();

        host.docker("volume", "rm", "files").expect();
        assertThat(host.docker("volume", "ls", "-q").lines()).doesNotContain("files");
        signalPlugin("TERM");
    }

    private void startPlugin() {
        host.exec("sh", "-c", """
                        rm -f /run/docker/plugins/rclone.sock
                        rclone serve docker --config /dev/null --base-dir "$0/mounts" --cache-dir "$0/cache" >>"$0/rclone.log" 2>&1 &
                        echo $! >/run/rclone.pid
                        until [ -S /run/docker/plugins/rclone.sock ]; do sleep 0.1; done
                        """, host.directory().toString()).expect();
    }

    private void signalPlugin(String signal) {
        host.exec("sh", "-c", "kill -" + signal + " $(cat /run/rclone.pid)").expect();
    }

    /** Returns how many mounts the plugin itself counts. */
    private String mounts(String volume) {
        return host.docker("volume", "inspect", "--format", "{{len .Status.Mounts}}", volume)
                .out()
                .strip();
    }

    private void nodeReportsItsDrivers() {
        assertThat(host.docker("info", "--format", "{{.Plugins.Volume}}").expect())
                .isEqualTo("[local rclone]");
        Await.until(
                "the node reports rclone",
                LabSwarm.SOON,
                () -> host.docker("node", "inspect", "--format", "{{.Description.Engine.Plugins}}", "self")
                        .out()
                        .contains("{Volume rclone}"),
                () -> host.docker("node", "inspect", "self").out());
    }

    private void containersUseTheVolume() throws IOException {
        assertThat(host.docker("volume", "create", "-d", "rclone", "broken").expectFailure())
                .contains("create broken: VolumeDriver.Create: ");
        host.docker("volume", "create", "-d", "rclone", "-o", "remote=" + remote, "--label", "team=a", "files")
                .expect();
        assertThat(host.docker("volume", "ls", "--format", "{{.Driver}} {{.Name}} {{.Labels}}")
                        .lines())
                .containsExactly("rclone files team=a");
        host.docker("run", "--name=once", "-v", "files:/a", "-v", "files:/b", "bb:1", "sh", "-c", "echo 1 >/a/one")
                .expect();
        assertThat(remote.resolve("one")).hasContent("1");
        assertThat(host.docker("inspect", "--format", "{{(index .Mounts 0).Driver}}", "once")
                        .expect())
                .isEqualTo("rclone");
        Path copied = Files.writeString(host.directory().resolve("copied"), "2");
        host.docker("cp", copied.toString(), "once:/a/two").expect();
        assertThat(remote.resolve("two")).hasContent("2");
        Await.untilEquals("no mount is left", LabSwarm.SOON, "0", () -> mounts("files"));
        host.docker("rm", "once").expect();
        assertThat(host.docker("volume", "prune", "--all", "--force").expect()).doesNotContain("files");
    }

    private void serviceKeepsItsMountThroughARestart() {
        swarm.createService(
                host, "app", "--mount", "src=task,dst=/data,volume-driver=rclone,volume-opt=remote=" + remote);
        swarm.awaitRunning(host, "app", 1);
        host.docker("run", "-d", "--name=brief", "-v", "files:/data", "bb:1", "sleep", "3600")
                .expect();
        String pid =
                host.docker("inspect", "--format", "{{.State.Pid}}", "brief").expect();

        host.kill();
        host.exec("kill", "-KILL", pid).expect();
        host.restart();

        swarm.awaitRunning(host, "app", 1);
        assertThat(host.docker("exec", "app.1", "cat", "/data/one").expect()).isEqualTo("1");
        assertThat(mounts("task")).isEqualTo("1");
        Await.untilEquals("the exited container's mount is released", LabSwarm.SOON, "0", () -> mounts("files"));
        host.docker("rm", "brief").expect();
    }

    private void hungPluginBlocksOnlyItsOwnVolumes() throws IOException {
        signalPlugin("STOP");
        host.docker("service", "scale", "--detach", "app=0").expect();
        assertThat(host.api().send("GET", "/volumes", "", LabSwarm.SOON).body())
                .contains("\"Name\":\"files\"", "volume plugin rclone is not responding");
        assertThat(host.docker("run", "--rm", "-v", "plain:/data", "bb:1", "echo", "ran")
                        .expect())
                .isEqualTo("ran");
        signalPlugin("CONT");
        Await.untilEquals("the task's mount is released", LabSwarm.SOON, "0", () -> mounts("task"));
    }

    private void taskWaitsForAPluginThatIsDown() {
        signalPlugin("KILL");
        assertThat(host.docker("run", "--rm", "-v", "files:/data", "bb:1", "true")
                        .expectFailure())
                .contains("volume plugin rclone is not responding at unix:///run/docker/plugins/rclone.sock");
        host.docker("service", "scale", "--detach", "app=1").expect();
        swarm.awaitTaskError(host, "app", "waits: volume plugin rclone is not responding");
        // Keeps the plugin discoverable while its socket is replaced; a missing plugin would fail the task.
        host.exec(
                        "sh",
                        "-c",
                        "mkdir -p /run/docker/plugins/rclone; ln /run/docker/plugins/rclone.sock /run/docker/plugins/rclone/")
                .expect();
        startPlugin();
        swarm.awaitRunning(host, "app", 1);
        host.docker("service", "rm", "app").expect();
        Await.untilEquals("the task's mount is released", LabSwarm.SOON, "0", () -> mounts("task"));
    }

    private void managedPluginsAndCsiAreRejected() {
        assertThat(host.docker("plugin", "install", "localhost/sshfs").expectFailure())
                .contains("Skep does not support managed plugins");
        assertThat(host.docker("volume", "create", "-d", "vieux/sshfs", "ssh").expectFailure())
                .contains("Skep does not support managed plugins");
        assertThat(host.docker("volume", "create", "-d", "csi", "--sharing", "all", "csi")
                        .expectFailure())
                .contains("Skep does not support cluster (CSI) volumes");
        assertThat(host.docker(
                                "service",
                                "create",
                                "--detach",
                                "--no-resolve-image",
                                "--mount",
                                "type=cluster,src=csi,dst=/data",
                                "bb:1")
                        .expectFailure())
                .contains("Skep does not support cluster (CSI) volumes");
    }
}
