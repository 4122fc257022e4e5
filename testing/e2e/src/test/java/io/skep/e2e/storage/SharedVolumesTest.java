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

/**
 * Tests volumes on a FUSE file system, like GlusterFS, that is mounted after the daemon starts and later disappears.
 */
@Order(Integer.MAX_VALUE)
class SharedVolumesTest {
    private final Lab lab = new Lab("shvol");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost host = lab.add(1);

    /** The host mounts here in its own namespace, so the test sees what lies under the mount. */
    private final Path point = host.directory().resolve("pool");

    private final Path served = host.directory().resolve("served");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void neverStartsTasksOnUnmountedFileSystem() throws IOException {
        Files.createDirectory(point);
        Files.createDirectories(served.resolve("app"));
        Path table =
                Files.writeString(host.directory().resolve("fstab"), served + " " + point + " fuse.bindfs defaults\n");
        host.exec("mount", "--bind", table.toString(), "/etc/fstab").expect();
        host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
        host.load(lab.image());
        swarm.init(host);

        containersAreRefused(table);
        tasksWaitForTheMount();
        filesForAStoppedContainerGoToItsVolume(table);
        tasksWaitWhileTheMountIsDead();
        assertThat(point).isEmptyDirectory();
        serversAreLookedUpByName();
    }

    private void containersAreRefused(Path file) {
        String reason = point + " is not mounted (fuse.bindfs in /etc/fstab)";
        assertThat(host.docker("run", "--name=early", "-v", point + "/made:/data", "bb:1", "true")
                        .expectFailure())
                .contains(reason);
        assertThat(host.docker("cp", file.toString(), "early:/data/copied").expectFailure())
                .contains(reason);
        assertThat(host.docker("create", "--mount", volume(), "bb:1").expectFailure())
                .contains(reason);
    }

    /** A volume whose target has files in the image, which would be copied into it. */
    private String volume() {
        return "src=pool,dst=/etc,volume-opt=type=none,volume-opt=o=bind,volume-opt=device=" + point;
    }

    private void tasksWaitForTheMount() {
        List<String> services = List.of("bound", "named");
        swarm.createService(host, "bound", "--mount", "type=bind,src=" + point + "/app,dst=/data");
        swarm.createService(host, "named", "--mount", volume());
        services.forEach(service -> awaitReason(service, point + " is not mounted"));
        assertThat(host.skep("why", "bound").out()).contains("and waits: " + point + " is not mounted");
        mount();
        for (String service : services) {
            swarm.awaitRunning(host, service, 1);
            assertThat(tasks(service)).singleElement().asString().doesNotContain("mounted");
        }
        host.docker("exec", "bound.1", "touch", "/data/written").expect();
        assertThat(served.resolve("app/written")).exists();
    }

    private void filesForAStoppedContainerGoToItsVolume(Path file) {
        host.docker("volume", "create", "-o", "type=none", "-o", "o=bind", "-o", "device=" + point + "/app", "app")
                .expect();
        host.docker("create", "--name=stopped", "-v", "app:/data", "bb:1").expect();
        host.docker("cp", file.toString(), "stopped:/data/copied").expect();
        assertThat(served.resolve("app/copied")).hasSameTextualContentAs(file);
        assertThat(host.exec("cat", "/proc/mounts").expect()).doesNotContain("/volumes/app/");
    }

    private void tasksWaitWhileTheMountIsDead() {
        host.exec("sh", "-c", "kill -9 $(cat /run/bindfs.pid)").expect();
        host.docker("service", "scale", "--detach", "bound=2", "named=2").expect();
        awaitReason("bound", point + " is not responding");
        awaitReason("named", point + " is not responding");
        host.exec("umount", "--lazy", point.toString()).expect();
        mount();
        swarm.awaitRunning(host, "bound", 2);
        swarm.awaitRunning(host, "named", 2);
        host.docker("exec", "named.2", "test", "-e", "/etc/app/written").expect();
    }

    private void serversAreLookedUpByName() {
        String nfs = "dst=/data,volume-opt=type=nfs,volume-opt=device=:/films,volume-opt=o=addr=nas.invalid";
        assertThat(host.docker("run", "--mount", nfs, "bb:1", "true").expectFailure())
                .contains("lookup nas.invalid: no such host");
        String gluster = "dst=/data,volume-opt=type=glusterfs,volume-opt=device=localhost:/pool";
        assertThat(host.docker("run", "--mount", gluster, "bb:1", "true").expectFailure())
                .contains("the kernel does not support file system type \"glusterfs\"");
    }

    private void mount() {
        host.exec("sh", "-c", "bindfs -f " + served + " " + point + " >/dev/null 2>&1 & echo $! >/run/bindfs.pid")
                .expect();
    }

    private void awaitReason(String service, String reason) {
        Await.until(
                service + " says: " + reason,
                LabSwarm.SOON,
                () -> tasks(service).stream().anyMatch(task -> task.startsWith("Preparing") && task.contains(reason)),
                () -> tasks(service).toString());
    }

    private List<String> tasks(String service) {
        return host.docker("service", "ps", "--no-trunc", "--format", "{{.CurrentState}} {{.Error}}", service)
                .lines();
    }
}
