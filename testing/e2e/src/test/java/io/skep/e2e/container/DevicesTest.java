package io.skep.e2e.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * Tests devices and the other container options on two Skep nodes and a Docker Engine, each with a {@code /dev} of its
 * own.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DevicesTest {
    private static final String STICK = "/dev/serial/by-id/usb-Maker_Stick_40:4C:CA-if00";

    /** Every test device has the numbers of /dev/zero or /dev/full. */
    private static final String PRIVATE_DEV = """
            [ "$(uname -n)" = "$0" ]
            mkdir /run/dev /run/cdi /run/vendor
            mount -t tmpfs -o mode=755 tmpfs /run/dev
            cd /run/dev
            cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /dev/fd /dev/stdin /dev/stdout /dev/stderr .
            mkdir pts shm
            mount --bind /dev/pts pts
            mknod -m 640 acme0 c 1 5
            mknod -m 640 acme1 c 1 7
            cd /
            mount --move /run/dev /dev
            touch /run/vendor/library
            """;

    /** The hook reads its stdin, as real ones do: crun 1.8.1 fails if a hook exits before the state is written. */
    private static final String YAML_SPEC = """
            cdiVersion: 0.7.0
            kind: acme.example/board
            containerEdits:
              env: [ACME_COMMON=yes, ACME_MODE=spec]
              mounts:
                - {hostPath: /run/vendor/library, containerPath: /opt/acme/library, options: [ro, bind]}
              hooks:
                - {hookName: createRuntime, path: /bin/sh, args: [sh, -c, 'cat >/dev/null; echo "$WORD" >>/run/vendor/library'], env: [WORD=hook]}
            devices:
              - name: first
                containerEdits:
                  deviceNodes: [{path: /dev/acme0}]
                  additionalGids: [0, 44]
              - name: second
                containerEdits:
                  deviceNodes: [{path: /dev/acme/b, hostPath: /dev/acme1, fileMode: 0660, uid: 7, gid: 8}]
              - name: absent
                containerEdits:
                  deviceNodes: [{path: /dev/acme9}]
            """;

    private static final String JSON_SPEC = """
            {
            \t"cdiVersion": "0.6.0", "kind": "acme.example/gpu",
            \t"devices": [
            \t\t{"name": "0", "containerEdits": {"deviceNodes": [{"path": "/dev/gpu0", "type": "c", "major": 1, "minor": 5}]}},
            \t\t{"name": "1", "containerEdits": {"deviceNodes": [{"path": "/dev/gpu1", "type": "c", "major": 1, "minor": 7}]}}
            \t]
            }
            """;

    private final Lab lab = new Lab("devs");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost docker = lab.addNewerDocker(3);

    @BeforeAll
    void form() {
        for (LabHost host : lab.hosts()) {
            host.exec("sh", "-ec", PRIVATE_DEV, host.name()).expect();
        }
        for (LabHost host : List.of(manager, docker)) {
            write(host, "/run/cdi/board.yaml", YAML_SPEC);
        }
        List<String> offline = List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1");
        manager.startWithContainers(offline);
        // One node for each runtime.
        worker.startWithContainers(offline, "--default-runtime=runc");
        docker.start(EngineKind.DOCKER);
        lab.hosts().forEach(host -> host.load(lab.image()));
        swarm.init(manager);
        swarm.join(worker, "worker");
        swarm.join(docker, "worker");
        swarm.assertAllReady(manager);
    }

    @AfterEach
    void removeServices() {
        manager.docker("service", "ls", "-q")
                .lines()
                .forEach(id -> manager.docker("service", "rm", id).expect());
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void cdiDevicesAreInjectedAsByDocker() {
        String script = "stat -c '%n %t:%T %a %u:%g' /dev/acme0 /dev/acme/b; head -c 3 /dev/acme0 | wc -c;"
                + " env | grep ACME | sort; cat /opt/acme/library; grep -c '/opt/acme/library .* ro,' /proc/mounts";
        List<List<String>> seen = new ArrayList<>();
        for (LabHost host : List.of(docker, manager)) {
            write(host, "/run/vendor/library", "driver\n");
            host.docker(
                            "run",
                            "-d",
                            "--name=cdi",
                            "--network=none",
                            "--env=ACME_MODE=user",
                            "--device=acme.example/board=first",
                            "--device=acme.example/board=second",
                            "bb:1",
                            "sh",
                            "-c",
                            script + "; echo done; exec sleep 600")
                    .expect();
            Await.until(
                    "the script has run",
                    LabSwarm.SOON,
                    () -> host.docker("logs", "cdi").lines().contains("done"),
                    () -> host.docker("logs", "cdi").toString());
            List<String> lines = new ArrayList<>(host.docker("logs", "cdi").lines());
            lines.addAll(host.docker("exec", "cdi", "sh", "-c", "env | grep ACME | sort")
                    .lines());
            lines.addAll(host.docker("info", "-f", "{{len .CDISpecDirs}}").lines());
            seen.add(lines);
            host.docker("rm", "-f", "cdi").expect();

            assertThat(run(host, "--device=acme.example/board=frist").expectFailure())
                    .contains("CDI device injection failed: unresolvable CDI devices acme.example/board=frist");
            assertThat(run(host, "--device=acme.example/board=absent").expectFailure())
                    .contains("failed to stat CDI host device \"/dev/acme9\": no such file or directory");
            assertThat(run(host, "--gpus=all").expectFailure())
                    .contains("could not select device driver \"\" with capabilities: [[gpu]]");
        }
        assertThat(seen.getLast())
                .contains("/dev/acme/b 1:7 660 7:8", "ACME_MODE=spec", "hook")
                .isEqualTo(seen.getFirst());
    }

    /** Docker 28 applies the CDI spec before it sets the user, so the user gets neither. */
    @Test
    void theContainersUserGetsTheDeviceAndItsGroups() {
        manager.docker(
                        "run",
                        "-d",
                        "--name=user",
                        "--network=none",
                        "--user=5:6",
                        "--device=acme.example/board=first",
                        "bb:1",
                        "sleep",
                        "600")
                .expect();

        assertThat(manager.docker(
                                "exec",
                                "user",
                                "sh",
                                "-c",
                                "stat -c %u:%g /dev/acme0; id -G; grep -c '^Groups:.*44' /proc/1/status")
                        .lines())
                .containsExactly("5:6", "6 44", "1");
        manager.docker("rm", "-f", "user").expect();
    }

    @Test
    void aServiceFollowsItsStick() {
        swarm.createService(manager, "zigbee", "--restart-delay=0s", "--label=io.skep.devices=" + STICK + ":/dev/ttyZ");
        Await.until(
                "the task is pending",
                LabSwarm.SOON,
                () -> tasks("zigbee").contains("missing device on 2 nodes; container options not supported on 1 node"),
                () -> tasks("zigbee"));
        assertThat(manager.skep("why", "zigbee").out())
                .contains("missing device " + STICK, "a Docker Engine cannot apply", "plug " + STICK + " into a node");

        plug(worker);
        assertThat(inTask(worker, "zigbee", "head -c 3 /dev/ttyZ | wc -c")).isEqualTo("3");

        assertThat(manager.skep("devices", worker.name()).lines()).contains(STICK, "/dev/ttyACM0");

        worker.exec("rm", "-r", "/dev/serial", "/dev/ttyACM0").expect();
        plug(manager);
        assertThat(inTask(manager, "zigbee", "head -c 3 /dev/ttyZ | wc -c")).isEqualTo("3");
        assertThat(tasks("zigbee")).contains("assigned node no longer has the device " + STICK);
    }

    @Test
    void theNvidiaRuntimeUsesTheCdiSpec() {
        assertThat(run(manager, "--runtime=nvidia").expectFailure()).contains("nvidia-ctk cdi generate");
        write(manager, "/run/cdi/nvidia.yaml", """
                cdiVersion: 1.1.0
                kind: nvidia.com/gpu
                devices:
                  - name: "0"
                    containerEdits:
                      deviceNodes:
                        - {path: /dev/nvidia0, type: c, major: 1, minor: 5}
                        - {path: /dev/nvidia-closed, type: c, major: 1, minor: 11, permissions: none}
                """);
        try {
            assertThat(manager.docker(
                                    "run",
                                    "--rm",
                                    "--network=none",
                                    "--runtime=nvidia",
                                    "--env=NVIDIA_VISIBLE_DEVICES=all",
                                    "bb:1",
                                    "sh",
                                    "-c",
                                    "echo /dev/nvidia*; true </dev/nvidia0 && ! (true >/dev/nvidia-closed) 2>&1")
                            .expect())
                    .startsWith("/dev/nvidia-closed /dev/nvidia0")
                    .endsWith("Operation not permitted");
        } finally {
            manager.exec("rm", "/run/cdi/nvidia.yaml").expect();
        }
    }

    @Test
    void aGlobalServiceRunsWhereTheGpusAre() {
        swarm.createService(
                manager, "codec", "--mode=global", "--label=io.skep.gpus=2", "--label=io.skep.devices=/dev/dri");
        worker.exec("sh", "-ec", "mkdir /dev/dri; mknod /dev/dri/card0 c 1 5; mknod /dev/dri/renderD128 c 1 7")
                .expect();
        write(worker, "/run/cdi/gpu.json", JSON_SPEC);

        assertThat(inTask(worker, "codec", "echo /dev/gpu* /dev/dri/*"))
                .isEqualTo("/dev/gpu0 /dev/gpu1 /dev/dri/card0 /dev/dri/renderD128");
        assertThat(tasks("codec")).hasLineCount(1);
        assertThat(worker.docker(
                                "run",
                                "--rm",
                                "--network=none",
                                "--gpus=device=1",
                                "bb:1",
                                "sh",
                                "-c",
                                "echo /dev/gpu*")
                        .expect())
                .isEqualTo("/dev/gpu1");
    }

    @Test
    void optionsSurviveUpdatesAndFollowRollbacks() {
        swarm.createService(
                manager,
                "agent",
                "--constraint=node.hostname==" + worker.name(),
                "--update-monitor=1ms",
                "--rollback-monitor=1ms",
                "--label=io.skep.shm-size=100m",
                "--label=io.skep.group-add=20,46",
                "--label=io.skep.security-opt=no-new-privileges:true,seccomp:unconfined");
        String script = "df -k /dev/shm | awk 'NR == 2 { print $2 }'; id -G;"
                + " grep -E '^(NoNewPrivs|Seccomp):' /proc/1/status | cut -f 2";
        assertThat(inTask(worker, "agent", script).lines()).containsExactly("102400", "0 20 46", "1", "0");

        String first = container(worker, "agent");
        update("--label-add=io.skep.privileged=true", "--label-add=io.skep.pid=host", "--label-add=io.skep.ipc=host");
        String second = awaitReplacement(first);
        assertThat(worker.docker("exec", second, "readlink", "/proc/self/ns/pid")
                        .expect())
                .isEqualTo(worker.exec("readlink", "/proc/self/ns/pid").expect());
        assertThat(worker.docker("exec", second, "readlink", "/proc/self/ns/ipc")
                        .expect())
                .isEqualTo(worker.exec("readlink", "/proc/self/ns/ipc").expect());
        worker.docker("exec", second, "test", "-c", "/dev/acme0").expect();

        manager.docker("service", "rollback", "--detach", "agent").expect();
        String third = awaitReplacement(second);
        worker.docker("exec", third, "test", "!", "-e", "/dev/acme0").expect();

        update("--env-add=A=1");
        awaitReplacement(third);
        assertThat(inTask(worker, "agent", script).lines()).containsExactly("102400", "0 20 46", "1", "0");
        Shell.Result misspelled =
                manager.docker("service", "update", "-d", "--label-add=io.skep.priviledged=true", "agent");
        misspelled.expect();
        assertThat(misspelled.err()).contains("has no effect; did you mean io.skep.privileged?");
    }

    private void update(String... flags) {
        List<String> command = new ArrayList<>(List.of("service", "update", "--detach", "agent"));
        command.addAll(List.of(flags));
        // A running update changes the service's version, which the client does not retry on.
        Await.until(
                "no update is in progress",
                LabSwarm.SOON,
                () -> updateState().matches("|.*completed"),
                this::updateState);
        manager.docker(command.toArray(String[]::new)).expect();
    }

    private String updateState() {
        return manager.docker("service", "inspect", "-f", "{{with .UpdateStatus}}{{.State}}{{end}}", "agent")
                .expect();
    }

    private String awaitReplacement(String container) {
        Await.until(
                "the task is replaced",
                LabSwarm.SOON,
                () -> !List.of("", container).contains(container(worker, "agent"))
                        && updateState().endsWith("completed"),
                () -> tasks("agent"));
        return container(worker, "agent");
    }

    private static Shell.Result run(LabHost host, String flag) {
        return host.docker("run", "--rm", "--network=none", flag, "bb:1", "true");
    }

    private static void write(LabHost host, String path, String content) {
        host.exec("sh", "-c", "printf %s \"$1\" >\"$0\"", path, content).expect();
    }

    private static void plug(LabHost host) {
        host.exec("sh", "-ec", "mknod /dev/ttyACM0 c 1 5; mkdir -p \"${0%/*}\"; ln -s ../../ttyACM0 \"$0\"", STICK)
                .expect();
    }

    private String tasks(String service) {
        return manager.docker("service", "ps", "--no-trunc", "--format={{.Node}} {{.CurrentState}} {{.Error}}", service)
                .expect();
    }

    private static String container(LabHost host, String service) {
        return host.docker("ps", "-q", "--filter=label=com.docker.swarm.service.name=" + service)
                .expect();
    }

    /** Waits until the host runs the service's task, and runs a script in it. */
    private String inTask(LabHost host, String service, String script) {
        Await.until(
                service + " runs on " + host.name(),
                LabSwarm.SOON,
                () -> !container(host, service).isEmpty(),
                () -> tasks(service));
        return host.docker("exec", container(host, service), "sh", "-c", script).expect();
    }
}
