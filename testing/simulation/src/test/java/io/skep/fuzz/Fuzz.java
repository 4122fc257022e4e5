package io.skep.fuzz;

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectUniqueId;

import io.skep.property.Property;
import java.io.File;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * The command {@code bin/trial fuzz}: runs all properties tagged {@code parser} repeatedly with fresh seeds until the
 * time is up.
 */
public final class Fuzz {
    private static final String USAGE = """
            usage: fuzz --minutes N                  fuzz all parsers with fresh seeds
                   fuzz --seed S --only CLASS#METHOD replay one failed property
            """;

    /** A property that runs this long means that a parser hangs on some input. */
    private static final Duration BUSY_MAX = Duration.ofMinutes(5);

    private static final int TRIES_FACTOR = 10;

    private record Target(String id, String name) {}

    private final PrintStream out = System.out;
    private final Launcher launcher = LauncherFactory.create();

    private Fuzz() {}

    /** Runs the command; its exit status tells whether all properties held. */
    public static void main(String[] arguments) throws Exception {
        ArrayDeque<String> left = new ArrayDeque<>(Arrays.asList(arguments));
        double minutes = 0;
        String seed = "";
        String only = "";
        try {
            while (!left.isEmpty()) {
                switch (left.remove()) {
                    case "--minutes" -> minutes = Double.parseDouble(left.remove());
                    case "--seed" -> seed = String.valueOf(Long.parseLong(left.remove()));
                    case "--only" -> only = left.remove();
                    default -> throw new IllegalArgumentException("an unknown option");
                }
            }
            if (minutes <= 0 && seed.isEmpty()) {
                throw new IllegalArgumentException("neither a time nor a seed");
            }
        } catch (RuntimeException e) {
            System.out.print(USAGE);
            System.exit(2);
        }
        System.exit(new Fuzz().run(minutes, seed, only));
    }

    private int run(double minutes, String seed, String only) throws InterruptedException {
        List<Target> properties = properties().stream()
                .filter(property -> property.name().contains(only))
                .toList();
        if (properties.isEmpty()) {
            out.println("property not found: " + only);
            return 2;
        }
        long end = System.nanoTime() + (long) (minutes * TimeUnit.MINUTES.toNanos(1));
        Set<String> failed = new LinkedHashSet<>();
        int runs = 0;
        do {
            for (Target property : properties) {
                if (failed.contains(property.name()) || (minutes > 0 && runs > 0 && System.nanoTime() - end > 0)) {
                    continue;
                }
                runs++;
                String used = seed.isEmpty()
                        ? String.valueOf(ThreadLocalRandom.current().nextLong())
                        : seed;
                if (!holds(property, used)) {
                    failed.add(property.name());
                    out.printf("replay: bin/trial fuzz --seed %s --only %s%n", used, property.name());
                }
            }
        } while (System.nanoTime() - end < 0 && failed.size() < properties.size());
        out.printf(
                "%d properties, each %d times, %d failed%n",
                properties.size(), Math.ceilDiv(runs, properties.size()), failed.size());
        return failed.isEmpty() ? 0 : 1;
    }

    private static LauncherDiscoveryRequestBuilder request() {
        return LauncherDiscoveryRequestBuilder.request()
                .filters(TagFilter.includeTags("parser & " + Property.TAG))
                .configurationParameter(Property.FACTOR, String.valueOf(TRIES_FACTOR));
    }

    private List<Target> properties() {
        Set<Path> roots = new LinkedHashSet<>();
        for (String each : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
            Path path = Path.of(each);
            if (path.endsWith("test-classes") && Files.isDirectory(path)) {
                roots.add(path);
            }
        }
        LauncherDiscoveryRequest request = request()
                .selectors(DiscoverySelectors.selectClasspathRoots(roots))
                .build();
        TestPlan plan = launcher.discover(request);
        List<Target> found = new ArrayList<>();
        for (TestIdentifier root : plan.getRoots()) {
            for (TestIdentifier each : plan.getDescendants(root)) {
                if (each.isTest() && each.getSource().orElse(null) instanceof MethodSource method) {
                    String type = method.getClassName();
                    found.add(new Target(
                            each.getUniqueId(),
                            type.substring(type.lastIndexOf('.') + 1) + "#" + method.getMethodName()));
                }
            }
        }
        return found;
    }

    private boolean holds(Target property, String seed) throws InterruptedException {
        LauncherDiscoveryRequest request = request()
                .selectors(selectUniqueId(property.id()))
                .configurationParameter(Property.SEED, seed)
                .build();
        List<Throwable> failures = new ArrayList<>();
        CountDownLatch over = new CountDownLatch(1);
        Thread runs = Thread.ofPlatform().daemon().start(() -> {
            launcher.execute(request, new TestExecutionListener() {
                @Override
                public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                    result.getThrowable().ifPresent(failures::add);
                }
            });
            over.countDown();
        });
        if (!over.await(BUSY_MAX.toSeconds(), TimeUnit.SECONDS)) {
            out.println(property.name() + " timed out at:");
            for (StackTraceElement each : runs.getStackTrace()) {
                out.println("    " + each);
            }
            return false;
        }
        failures.forEach(failure -> out.println(property.name() + " failed: " + failure));
        return failures.isEmpty();
    }
}
