package io.skep.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.skep.agent.ca.Enrolment;
import io.skep.agent.ca.EnrolmentException;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskOperation;
import io.skep.agent.task.FileTaskStore;
import io.skep.agent.task.RejectingTaskRunner;
import io.skep.agent.task.TaskManager;
import io.skep.agent.task.TaskRunner;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.LocalManager;
import io.skep.certs.swarm.NodeCredentialStore;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.TrustRoot;
import io.skep.common.label.SkepLabel;
import io.skep.wire.Config;
import io.skep.wire.NodeSpec;
import io.skep.wire.Peer;
import io.skep.wire.Secret;
import io.skep.wire.SessionMessage;
import io.skep.wire.Task;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the agent in a swarm managed by a real Docker Engine. */
@Timeout(value = 3, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("privileged")
class AgentOnDockerManagerTest {
    private static final Clock CLOCK = Clock.systemUTC();
    private static final String VERSION = "0.1.0-test";
    private static final String REASON = "this node runs no containers";

    private static DockerManager manager;

    private final Events events = new Events();

    @TempDir
    Path directory;

    @BeforeAll
    static void startManager() throws Exception {
        manager = new DockerManager();
    }

    @AfterAll
    static void stopManager() throws Exception {
        manager.close();
    }

    @Test
    void joinsAndShowsAsReadyWithItsDescription() throws Exception {
        LiveCredentials credentials = join();
        String id = credentials.current().identity().nodeId();
        try (Agent agent = start(credentials)) {
            events.next("registered");
            assertThat(inspect(id, "{{.Status.State}} {{.Spec.Availability}} {{.Description.Engine.EngineVersion}}"))
                    .isEqualTo("ready drain " + VERSION);
            assertThat(inspect(id, "{{index .Description.Engine.Labels \"" + SkepLabel.VERSION.key() + "\"}}"))
                    .isEqualTo(VERSION);
            assertThat(inspect(id, "{{.Description.Platform.OS}}")).isEqualTo("linux");
            SessionMessage message = events.message(each -> true);
            assertThat(message.getManagersList())
                    .singleElement()
                    .satisfies(each -> assertThat(each.getPeer().getAddr()).isEqualTo(manager.address()));
            assertThat(message.getNetworkBootstrapKeysCount()).isEqualTo(6);
            manager.docker("node", "rm", "--force", id);
        }
    }

    @Test
    void receivesNodeUpdates() throws Exception {
        LiveCredentials credentials = join();
        String id = credentials.current().identity().nodeId();
        try (Agent agent = start(credentials)) {
            events.next("registered");
            manager.docker("node", "update", "--label-add", "colour=blue", id);
            SessionMessage message = events.message(each ->
                    each.getNode().getSpec().getAnnotations().getLabelsMap().containsKey("colour"));
            assertThat(message.getNode().getSpec().getAnnotations().getLabelsMap())
                    .containsEntry("colour", "blue");
            manager.docker("node", "rm", "--force", id);
        }
    }

    @Test
    void rejectsTasksWithReason() throws Exception {
        LiveCredentials credentials = join();
        String id = credentials.current().identity().nodeId();
        try (Agent agent = start(credentials)) {
            events.next("registered");
            manager.docker("node", "update", "--availability", "active", id);
            manager.docker(
                    "service",
                    "create",
                    "--detach",
                    "--no-resolve-image",
                    "--restart-condition",
                    "none",
                    "--constraint",
                    "node.id==" + id,
                    "--name",
                    "refused",
                    "bb:latest");
            assertThat(awaitRejection("refused")).contains(REASON);
            manager.docker("service", "rm", "refused");
            manager.docker("node", "rm", "--force", id);
        }
    }

    @Test
    void runsTasksAndResumesThemAfterRestart() throws Exception {
        LiveCredentials credentials = join();
        String id = credentials.current().identity().nodeId();
        FakeExecutor pretence = new FakeExecutor();
        Path directoryOfTasks = directory.resolve("tasks");
        try (FileTaskStore store = new FileTaskStore(directoryOfTasks);
                Agent agent = start(credentials, new TaskManager(pretence, store, CLOCK))) {
            events.next("registered");
            manager.docker("node", "update", "--availability", "active", id);
            manager.docker("secret", "create", "word", "/proc/sys/kernel/ostype");
            manager.docker(
                    "service",
                    "create",
                    "--detach",
                    "--no-resolve-image",
                    "--constraint",
                    "node.id==" + id,
                    "--secret",
                    "word",
                    "--replicas",
                    "3",
                    "--name",
                    "pretended",
                    "bb:latest");
            awaitReplicas("pretended", "3/3");
        }
        assertThat(pretence.calls.stream().filter("start"::equals)).hasSize(3);
        assertThat(pretence.secrets).containsExactly("word");
        pretence.calls.clear();
        try (FileTaskStore store = new FileTaskStore(directoryOfTasks);
                Agent agent = start(credentials, new TaskManager(pretence, store, CLOCK))) {
            events.next("registered");
            assertThat(pretence.calls).containsExactly("await", "await", "await");
            manager.docker("service", "scale", "--detach", "pretended=4");
            awaitReplicas("pretended", "4/4");
            assertThat(pretence.calls.stream().filter("start"::equals)).hasSize(1);
            manager.docker("service", "rm", "pretended");
            for (int i = 0; i < 4; i++) {
                assertThat(pretence.removed.poll(1, TimeUnit.MINUTES)).isNotNull();
            }
            manager.docker("secret", "rm", "word");
            manager.docker("node", "rm", "--force", id);
        }
        try (FileTaskStore store = new FileTaskStore(directoryOfTasks)) {
            assertThat(store.load()).isEmpty();
        }
    }

    @Test
    void completesLogSubscriptions() throws Exception {
        LiveCredentials credentials = join();
        String id = credentials.current().identity().nodeId();
        try (Agent agent = start(credentials)) {
            events.next("registered");
            manager.docker("node", "update", "--availability", "active", id);
            manager.docker(
                    "service",
                    "create",
                    "--detach",
                    "--no-resolve-image",
                    "--restart-condition",
                    "none",
                    "--constraint",
                    "node.id==" + id,
                    "--name",
                    "silent",
                    "bb:latest");
            awaitRejection("silent");
            assertThat(manager.docker("service", "logs", "silent")).isEmpty();
            manager.docker("service", "rm", "silent");
            manager.docker("node", "rm", "--force", id);
        }
    }

    @Test
    void renewsItsCertificateWhenTheManagerRotatesTheRoot() throws Exception {
        LiveCredentials credentials = join();
        NodeCredentials before = credentials.current();
        try (Agent agent = start(credentials)) {
            events.next("registered");
            manager.docker("swarm", "ca", "--rotate", "--detach");
            events.message(each -> !each.getRootCA().equals(before.root().pem()));
            assertThat(credentials.current().leaf().getSerialNumber())
                    .isNotEqualTo(before.leaf().getSerialNumber());
            String id = before.identity().nodeId();
            while (!credentials.current().root().equals(rootOfSwarm())) {
                events.message(each -> true);
            }
            assertThat(inspect(id, "{{.Status.State}}")).isEqualTo("ready");
            assertThat(new NodeCredentialStore(directory).load(null))
                    .isInstanceOfSatisfying(
                            NodeCredentialStore.Stored.Ready.class,
                            stored -> assertThat(stored.credentials().root())
                                    .isEqualTo(credentials.current().root()));
            manager.docker("node", "rm", "--force", id);
        }
    }

    @Test
    void reconnectsAfterManagerIsKilled() throws Exception {
        LiveCredentials credentials = join();
        String id = credentials.current().identity().nodeId();
        try (Agent agent = start(credentials)) {
            events.next("registered");
            manager.restart();
            events.next("disconnected");
            events.next("registered");
            assertThat(inspect(id, "{{.Status.State}}")).isEqualTo("ready");
            manager.docker("node", "rm", "--force", id);
        }
    }

    @Test
    void detectsThatDockerRejectsSkepManagers() throws Exception {
        NodeCredentials credentials = enrolment()
                .enrol(manager.address(), manager.managerToken(), NodeSpec.Availability.ACTIVE)
                .credentials();
        assertThat(credentials.identity().isManager()).isTrue();
        assertThat(enrolment().acceptsManagers(manager.address(), credentials)).isFalse();
        // A node that never presents a certificate from the new root would block another test's CA rotation.
        manager.docker("node", "rm", "--force", credentials.identity().nodeId());
    }

    @Test
    void reportsManagerErrorForWrongTokenSecret() throws Exception {
        String token = manager.workerToken();
        String wrong = token.substring(0, token.length() - 3) + "000";
        assertThatThrownBy(() -> enrolment().enrol(manager.address(), wrong, NodeSpec.Availability.ACTIVE))
                .isInstanceOfSatisfying(EnrolmentException.class, refused -> {
                    assertThat(refused.code()).contains(Status.Code.INVALID_ARGUMENT);
                    assertThat(refused).hasMessage("A valid join token is necessary to join this cluster");
                });
    }

    @Test
    void rejectsManagerOfAnotherCluster() throws Exception {
        String token = manager.workerToken();
        String[] parts = token.split("-", -1);
        String wrong = "SWMTKN-1-" + "0".repeat(50) + "-" + parts[3];
        assertThatThrownBy(() -> enrolment().enrol(manager.address(), wrong, NodeSpec.Availability.ACTIVE))
                .isInstanceOf(EnrolmentException.class)
                .hasMessage("remote CA does not match fingerprint. Expected: " + "0".repeat(64));
    }

    private static TrustRoot rootOfSwarm() throws Exception {
        return TrustRoot.parse(ByteString.copyFromUtf8(manager.docker("swarm", "ca") + "\n"));
    }

    /** Polls until a task of the service is rejected. The CLI is slow enough to need no delay. */
    private static String awaitRejection(String service) throws Exception {
        String tasks;
        do {
            tasks = manager.docker("service", "ps", "--no-trunc", "--format", "{{.CurrentState}}|{{.Error}}", service);
        } while (!tasks.contains("Rejected"));
        return tasks;
    }

    /** Polls until the service shows this replica count. */
    private static void awaitReplicas(String service, String replicas) throws Exception {
        String shown;
        do {
            shown = manager.docker("service", "ls", "--filter", "name=" + service, "--format", "{{.Replicas}}");
        } while (!shown.equals(replicas));
    }

    private static String inspect(String id, String format) throws Exception {
        return manager.docker("node", "inspect", "--format", format, id);
    }

    private static Enrolment enrolment() {
        return new Enrolment(VERSION, CLOCK, new Random(1));
    }

    private LiveCredentials join() throws Exception {
        NodeCredentials credentials = enrolment()
                .enrol(manager.address(), manager.workerToken(), NodeSpec.Availability.DRAIN)
                .credentials();
        NodeCredentialStore store = new NodeCredentialStore(directory);
        store.save(credentials, null);
        return new LiveCredentials(store, credentials, null, CLOCK);
    }

    private Agent start(LiveCredentials credentials) {
        return start(credentials, new RejectingTaskRunner(REASON, CLOCK));
    }

    private Agent start(LiveCredentials credentials, TaskRunner runner) {
        KnownManagers managers = new KnownManagers(new SecureRandom());
        managers.observe(Peer.newBuilder().setAddr(manager.address()).build(), KnownManagers.WEIGHT_GOOD);
        return new Agent(
                VERSION,
                credentials,
                managers,
                new NoLocalManager(),
                new HostDescription(VERSION, Map.of(SkepLabel.VERSION.key(), VERSION), List.of(), List.of()),
                runner,
                events,
                CLOCK,
                new SecureRandom());
    }

    private static final class NoLocalManager implements LocalManager {
        @Override
        public @Nullable Peer peer() {
            return null;
        }

        @Override
        public List<Peer> otherManagers() {
            return List.of();
        }
    }

    /** Reports tasks as running without running anything. */
    private static final class FakeExecutor extends BaseTestExecutor {
        private final List<String> calls = new CopyOnWriteArrayList<>();
        private final List<String> secrets = new CopyOnWriteArrayList<>();
        private final BlockingQueue<String> removed = new LinkedBlockingQueue<>();

        @Override
        public void setDependencies(List<Secret> nowSecrets, List<Config> nowConfigs) {
            secrets.clear();
            nowSecrets.forEach(
                    secret -> secrets.add(secret.getSpec().getAnnotations().getName()));
        }

        @Override
        public TaskController controller(Task task) {
            return new TaskController() {
                @Override
                public TaskOperation prepare() {
                    return done("prepare");
                }

                @Override
                public TaskOperation start() {
                    return done("start");
                }

                @Override
                public TaskOperation await() {
                    calls.add("await");
                    CompletableFuture<Void> ended = new CompletableFuture<>();
                    return TaskOperation.of(ended, () -> ended.cancel(false));
                }

                @Override
                public TaskOperation shutdown() {
                    return done("shutdown");
                }

                @Override
                public TaskOperation terminate() {
                    return done("terminate");
                }

                @Override
                public TaskOperation remove() {
                    removed.add(task.getId());
                    return done("remove");
                }

                private TaskOperation done(String call) {
                    calls.add(call);
                    return TaskOperation.done();
                }
            };
        }
    }

    /** Records agent events so that tests can await them. */
    private static final class Events implements AgentListener {
        private final BlockingQueue<String> names = new LinkedBlockingQueue<>();
        private final BlockingQueue<SessionMessage> messages = new LinkedBlockingQueue<>();

        @Override
        public void onRegistered() {
            names.add("registered");
        }

        @Override
        public void onSessionMessage(SessionMessage message) {
            messages.add(message);
        }

        @Override
        public void onDisconnected(boolean registered, Status status) {
            names.add("disconnected");
        }

        void next(String name) throws InterruptedException {
            String next;
            do {
                next = names.poll(Duration.ofMinutes(1).toMillis(), TimeUnit.MILLISECONDS);
                assertThat(next).as("waiting for " + name).isNotNull();
            } while (!name.equals(next));
        }

        SessionMessage message(Predicate<SessionMessage> wanted) throws InterruptedException {
            while (true) {
                SessionMessage next = messages.poll(Duration.ofMinutes(1).toMillis(), TimeUnit.MILLISECONDS);
                assertThat(next).as("a message").isNotNull();
                if (next != null && wanted.test(next)) {
                    return next;
                }
            }
        }
    }
}
