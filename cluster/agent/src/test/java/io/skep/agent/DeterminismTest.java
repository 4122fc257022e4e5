package io.skep.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.agent.ca.CaClient;
import io.skep.agent.ca.CertificateRenewer;
import io.skep.agent.ca.Enrolment;
import io.skep.agent.ca.EnrolmentException;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.exec.GrpcNetworkAttacher;
import io.skep.agent.session.AgentSession;
import io.skep.agent.task.FileTaskStore;
import io.skep.agent.task.TaskManager;
import io.skep.agent.transport.ManagerChannels;
import io.skep.agent.transport.ManagerSockets;
import io.skep.agent.transport.TlsFailureInterceptor;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.InvokeInstruction;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that the simulated classes get time, randomness, threads and the network only from injected dependencies, and
 * use no collection with an unstable iteration order.
 */
class DeterminismTest {
    /** The I/O classes, which a simulation replaces or omits. */
    private static final Set<String> EDGE = Stream.of(
                    Agent.class,
                    CaClient.class,
                    CertificateRenewer.class,
                    Enrolment.class,
                    EnrolmentException.class,
                    FileTaskStore.class,
                    HostDescription.class,
                    LiveCredentials.class,
                    ManagerChannels.class,
                    GrpcNetworkAttacher.class,
                    ManagerSockets.class,
                    TlsFailureInterceptor.class)
            .map(Class::getSimpleName)
            .collect(Collectors.toSet());

    private static final Pattern FORBIDDEN = Pattern.compile(String.join(
            "|",
            "java/lang/System\\.(?!arraycopy|lineSeparator).*",
            "java/lang/(Thread|ThreadLocal|Process|ProcessBuilder|Runtime)\\..*",
            "java/lang/Object\\.(hashCode|wait|notify.*)",
            "java/lang/Math\\.random",
            "java/time/Instant\\.now",
            "java/time/(LocalDateTime|ZonedDateTime|LocalDate|LocalTime|OffsetDateTime)\\.now",
            "java/time/Clock\\..*",
            "java/time/InstantSource\\.(system|tick)",
            "java/util/(Random|SplittableRandom|Timer)\\..*",
            "java/util/UUID\\.randomUUID",
            "java/util/concurrent/ThreadLocalRandom\\..*",
            "java/security/SecureRandom\\..*",
            "java/util/(HashMap|HashSet|IdentityHashMap|WeakHashMap|Hashtable)\\.<init>",
            "java/util/concurrent/(ConcurrentHashMap|Executors|ForkJoinPool|CountDownLatch|Semaphore|.*Queue|.*Deque)\\..*",
            "java/util/concurrent/(Scheduled)?Future\\.get",
            "java/util/concurrent/CompletableFuture\\.(get|join|orTimeout|completeOnTimeout|delayedExecutor|.*Async)",
            "java/util/concurrent/locks/.*",
            "java/util/(Map|Set)\\.(of|copyOf|ofEntries)",
            "java/util/stream/Collectors\\.(toSet|toMap|groupingBy.*|partitioningBy|toUnmodifiable(Set|Map))",
            "java/util/.*\\.parallel(Stream)?",
            "io/grpc/Deadline\\.getSystemTicker",
            ".*\\.withDeadlineAfter",
            "java/(net|nio/file|nio/channels|io/File).*",
            "io/skep/linux/.*"));

    @Test
    void coreUsesOnlyInjectedDependencies() throws Exception {
        List<String> found = new ArrayList<>();
        for (Path file : classes()) {
            found.addAll(violations(ClassFile.of().parse(file)));
        }
        assertThat(found).isEmpty();
    }

    @Test
    void detectsForbiddenCalls() throws Exception {
        List<String> found = violations(ClassFile.of().parse(classFile(CaClient.class)));
        assertThat(found).anyMatch(each -> each.contains("withDeadlineAfter"));
        assertThat(violations(ClassFile.of().parse(classFile(HostDescription.class))))
                .anyMatch(each -> each.contains("java/nio/file/Files.lines"));
    }

    private static List<Path> classes() throws IOException, URISyntaxException {
        List<Path> core = allClasses().stream()
                .filter(file -> !EDGE.contains(outerName(file)))
                .toList();
        assertThat(core).contains(classFile(AgentSession.class), classFile(TaskManager.class));
        return core;
    }

    /** Returns the class files of the module, including subpackages. */
    private static List<Path> allClasses() throws IOException, URISyntaxException {
        try (var files = Files.walk(classDirectory().resolve("io/skep/agent"))) {
            return files.filter(file -> file.toString().endsWith(".class"))
                    .sorted()
                    .toList();
        }
    }

    private static Path classFile(Class<?> type) throws URISyntaxException {
        return classDirectory().resolve(type.getName().replace('.', '/') + ".class");
    }

    private static Path classDirectory() throws URISyntaxException {
        return Path.of(AgentCore.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
    }

    private static String outerName(Path file) {
        return file.getFileName().toString().replaceAll("[.$].*", "");
    }

    private static List<String> violations(ClassModel model) {
        List<String> found = new ArrayList<>();
        for (MethodModel method : model.methods()) {
            method.code()
                    .ifPresent(code -> code.forEach(element -> {
                        if (element instanceof InvokeInstruction call) {
                            String target = call.owner().asInternalName() + "."
                                    + call.name().stringValue();
                            if (FORBIDDEN.matcher(target).matches()) {
                                found.add(model.thisClass().asInternalName() + "."
                                        + method.methodName().stringValue() + " calls " + target);
                            }
                        }
                    }));
        }
        return found;
    }
}
