package io.skep.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Validates the simulation: each planted bug must violate a safety rule, not merely crash or stall the cluster. */
@Tag("slow")
final class PlantedRaftBugTest {
    /** Less than a minute on one core. */
    private static final int SEEDS_MAX = 200;

    @TempDir
    private Path directory;

    /** Returns the bugs that match {@code -Draft.bug=REGEX}, or else the first one of each group of rules. */
    static List<PlantedRaftBug> bugs() {
        String pattern = System.getProperty("raft.bug");
        Set<RaftSafety.Rule> seen = EnumSet.noneOf(RaftSafety.Rule.class);
        return PlantedRaftBug.ALL.stream()
                .filter(bug ->
                        pattern == null ? seen.add(bug.rule()) : bug.toString().matches(".*(" + pattern + ").*"))
                .toList();
    }

    @Test
    void everyBugMatchesTheSourceOnce() throws IOException {
        for (PlantedRaftBug bug : PlantedRaftBug.ALL) {
            assertThat(bug.occurrences(source(bug))).as("%s", bug).isEqualTo(1);
        }
    }

    private static String source(PlantedRaftBug bug) throws IOException {
        return Files.readString(Path.of("src/main/java/io/skep/raft", bug.type() + ".java"));
    }

    @Tag("full")
    @ParameterizedTest
    @MethodSource("bugs")
    void simulationDetects(PlantedRaftBug bug) throws Exception {
        compile(bug);
        String found = "";
        try (URLClassLoader loader = new MutatedClassLoader(directory)) {
            Class<?> simulation = loader.loadClass(RaftSimulation.class.getName());
            Constructor<?> constructor = simulation.getDeclaredConstructor(long.class, boolean.class);
            Method run = simulation.getDeclaredMethod("run");
            constructor.setAccessible(true);
            run.setAccessible(true);
            for (long seed = 0; seed < SEEDS_MAX && !found.contains("safety rule"); seed++) {
                try {
                    run.invoke(constructor.newInstance(seed, false));
                } catch (InvocationTargetException e) {
                    found = String.valueOf(e.getCause());
                }
            }
        }
        System.out.println(bug + ": " + found);
        assertThat(found).contains("safety rule");
    }

    private void compile(PlantedRaftBug bug) throws IOException {
        Path file = Files.writeString(directory.resolve(bug.type() + ".java"), bug.plant(source(bug)));
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        int status = ToolProvider.getSystemJavaCompiler()
                .run(null, errors, errors, "-proc:none", "-nowarn", "-d", directory.toString(), file.toString());
        assertThat(status).as(errors.toString(StandardCharsets.UTF_8)).isZero();
    }

    /** Loads this package again, with the classes in a directory in place of the real ones. */
    private static final class MutatedClassLoader extends URLClassLoader {
        MutatedClassLoader(Path directory) throws IOException {
            super(
                    new URL[] {directory.toUri().toURL(), location(RaftCore.class), location(RaftSimulation.class)},
                    RaftCore.class.getClassLoader());
        }

        private static URL location(Class<?> type) {
            return type.getProtectionDomain().getCodeSource().getLocation();
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            if (!name.startsWith(RaftCore.class.getPackageName())) {
                return super.loadClass(name, resolve);
            }
            Class<?> loaded = findLoadedClass(name);
            return loaded != null ? loaded : findClass(name);
        }
    }
}
