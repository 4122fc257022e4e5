package io.skep.simulation.mutation;

import io.skep.agent.AgentCore;
import io.skep.control.ControlLoop;
import io.skep.linux.AtomicFiles;
import io.skep.manager.ControlPlane;
import io.skep.simulation.cluster.SimulatedCluster;
import io.skep.simulation.cluster.SimulatedCluster.Result;
import io.skep.simulation.environment.InvariantViolation;
import io.skep.simulation.workload.Plan;
import io.skep.store.Store;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Mutation testing of {@code store}, {@code control}, {@code manager} and {@code agent} against the simulation.
 *
 * <p>A separate JVM runs the classes from the {@link Mutator}. It first runs seeds without a mutant, to find which
 * seeds reach which mutants. Then it samples the reached mutants, and tries each with the seeds that reach it most
 * often, until an invariant is violated.
 */
public final class MutationTesting {
    /** One class of each module that is mutated. */
    private static final List<Class<?>> MODULES =
            List.of(Store.class, ControlLoop.class, ControlPlane.class, AgentCore.class);

    private static final String LIST = "mutants.txt";

    /** A mutant's step limit, as a multiple of the steps of the unmutated run. */
    private static final int STEPS_FACTOR = 30;

    /**
     * The options of a mutation test.
     *
     * @param sample the number of mutants
     * @param start the first seed, which also selects the sample
     * @param seeds the number of baseline seeds
     * @param tries the number of seeds that a mutant must survive
     * @param only a regular expression that selects mutants by name
     */
    public record Settings(int sample, long start, int seeds, int tries, String only) {}

    @SuppressWarnings("ArrayRecordComponent") // Never compared; holds tens of thousands of counts per seed.
    private record Baseline(Plan plan, long fingerprint, int[] reached, long steps) {}

    private final PrintStream out;
    private final Settings settings;
    private final List<String> mutants;
    private final List<Baseline> baselines = new ArrayList<>();

    private MutationTesting(PrintStream out, Settings settings, List<String> mutants) {
        this.out = out;
        this.settings = settings;
        this.mutants = mutants;
    }

    /** Mutates the classes, tries the mutants in another JVM, and returns its exit status. */
    public static int run(PlantedBugRunner planting, Settings settings, Consumer<String> out)
            throws IOException, InterruptedException {
        Path directory = Files.createTempDirectory("skep-mutants");
        try {
            Mutator mutator = new Mutator();
            for (Class<?> module : MODULES) {
                mutate(mutator, module, directory);
            }
            Files.write(directory.resolve(LIST), mutator.mutants());
            Process process = planting.java(
                            directory,
                            List.of(),
                            MutationTesting.class,
                            Stream.of(
                                            directory.resolve(LIST),
                                            settings.sample(),
                                            settings.start(),
                                            settings.seeds(),
                                            settings.tries(),
                                            settings.only())
                                    .map(String::valueOf)
                                    .toList())
                    .redirectErrorStream(true)
                    .start();
            process.inputReader(StandardCharsets.UTF_8).lines().forEach(out);
            return process.waitFor();
        } finally {
            AtomicFiles.deleteTree(directory);
        }
    }

    private static void mutate(Mutator mutator, Class<?> module, Path into) throws IOException {
        Path location;
        try {
            location = Path.of(
                    module.getProtectionDomain().getCodeSource().getLocation().toURI());
        } catch (URISyntaxException e) {
            throw new IOException(e);
        }
        try (FileSystem jar = Files.isDirectory(location) ? null : FileSystems.newFileSystem(location)) {
            Path root = jar == null ? location : jar.getPath("/");
            try (Stream<Path> files = Files.walk(root.resolve("io/skep"))) {
                for (Path file : files.filter(each -> each.toString().endsWith(".class"))
                        .sorted()
                        .toList()) {
                    Path target = into.resolve(root.relativize(file).toString());
                    Files.createDirectories(target.getParent());
                    Files.write(target, mutator.mutate(Files.readAllBytes(file)));
                }
            }
        }
    }

    /** The entry point of the JVM with the mutated classes. */
    public static void main(String[] arguments) throws IOException {
        Settings settings = new Settings(
                Integer.parseInt(arguments[1]),
                Long.parseLong(arguments[2]),
                Integer.parseInt(arguments[3]),
                Integer.parseInt(arguments[4]),
                arguments[5]);
        new MutationTesting(System.out, settings, Files.readAllLines(Path.of(arguments[0]))).run();
    }

    private void run() {
        for (int i = 0; i < settings.seeds(); i++) {
            Plan plan = Plan.of(settings.start() + i);
            int[] reached = MutantSwitch.begin(mutants.size(), MutantSwitch.NONE, Long.MAX_VALUE);
            Result result = SimulatedCluster.run(plan, null);
            if (result.violation() == null) {
                baselines.add(new Baseline(
                        plan,
                        result.fingerprint(),
                        reached,
                        Arrays.stream(reached).asLongStream().sum()));
            } else {
                out.println("seed " + plan.seed() + " fails without a mutant and is skipped: " + result.describe());
            }
        }
        List<Integer> reached = draw();
        Map<String, Integer> verdicts = new TreeMap<>();
        for (int mutant : reached.subList(0, Math.min(settings.sample(), reached.size()))) {
            String verdict = verdict(mutant);
            verdicts.merge(verdict.replaceAll(" \\(seed .*", ""), 1, Integer::sum);
            out.println(mutants.get(mutant) + ": " + verdict);
        }
        verdicts.forEach((verdict, count) -> out.printf(Locale.ROOT, "%5d %s%n", count, verdict));
    }

    /** Returns the mutants that some seed reaches, in random order, and prints their number per module. */
    private List<Integer> draw() {
        Pattern only = Pattern.compile(settings.only());
        List<Integer> reached = new ArrayList<>();
        Map<String, int[]> byModule = new TreeMap<>();
        IntStream.range(0, mutants.size())
                .filter(mutant -> only.matcher(mutants.get(mutant)).find())
                .forEach(mutant -> {
                    int[] counts = byModule.computeIfAbsent(mutants.get(mutant).split("/", 2)[0], module -> new int[2]);
                    counts[1]++;
                    if (baselines.stream().anyMatch(each -> each.reached()[mutant] > 0)) {
                        counts[0]++;
                        reached.add(mutant);
                    }
                });
        byModule.forEach((module, counts) ->
                out.println(module + ": " + counts[0] + " of " + counts[1] + " mutants are reached"));
        Collections.shuffle(reached, new Random(settings.start()));
        return reached;
    }

    private String verdict(int mutant) {
        List<Baseline> tries = baselines.stream()
                .filter(each -> each.reached()[mutant] > 0)
                .sorted(Comparator.comparingDouble(each -> (double) each.steps() / each.reached()[mutant]))
                .limit(settings.tries())
                .toList();
        boolean changes = false;
        for (Baseline each : tries) {
            MutantSwitch.begin(mutants.size(), mutant, STEPS_FACTOR * each.steps());
            String seed = " (seed " + each.plan().seed() + ")";
            try {
                Result result = SimulatedCluster.run(each.plan(), null);
                InvariantViolation violation = result.violation();
                if (violation != null) {
                    return "killed by \"" + violation.getMessage().split(": ", 2)[0] + "\"" + seed;
                }
                changes |= result.fingerprint() != each.fingerprint();
            } catch (RuntimeException | AssertionError | StackOverflowError | OutOfMemoryError e) {
                return "killed by \"no unexpected failure\"" + seed;
            }
        }
        return changes ? "SURVIVES, and changes a run" : "SURVIVES, and changes no run";
    }
}
