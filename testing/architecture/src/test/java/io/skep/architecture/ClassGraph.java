package io.skep.architecture;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.constantpool.Utf8Entry;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * The references between the main classes of all modules, read from class files so that inferred types count too.
 * Generated classes are left out.
 */
final class ClassGraph {
    private static final Pattern CLASS_NAME = Pattern.compile("io/skep(?:/[a-z0-9]+)+/[A-Z]\\w*");

    /** A top-level class, with its module directory and its binary name, such as {@code io/skep/raft/RaftCore}. */
    record MainClass(String module, String name) {
        String packageName() {
            return name.substring(0, name.lastIndexOf('/')).replace('/', '.');
        }

        String simpleName() {
            return name.substring(name.lastIndexOf('/') + 1);
        }
    }

    /** A use of one class by another. */
    record Reference(MainClass from, MainClass to) {
        @Override
        public String toString() {
            return from.name() + " -> " + to.name();
        }
    }

    private final Map<String, MainClass> types = new TreeMap<>();
    private final List<Reference> references = new ArrayList<>();

    ClassGraph() {
        for (String module : Checkout.modules()) {
            Path sources = Checkout.ROOT.resolve(module).resolve("src/main/java");
            for (Path source : Checkout.files(sources, ".java")) {
                String name = sources.relativize(source).toString().replace(".java", "");
                if (!name.endsWith("package-info")) {
                    types.put(name, new MainClass(module, name));
                }
            }
        }
        Map<String, Set<String>> used = new TreeMap<>();
        for (String module : Checkout.modules()) {
            Path classes = Checkout.ROOT.resolve(module).resolve("target/classes");
            for (Path file : Checkout.files(classes, ".class")) {
                String name = classes.relativize(file).toString().split("[$.]", 2)[0];
                if (types.containsKey(name)) {
                    used.computeIfAbsent(name, _ -> new TreeSet<>()).addAll(classNames(file));
                }
            }
        }
        types.forEach((name, from) -> {
            Set<String> names = used.get(name);
            if (names == null) {
                throw new IllegalStateException(name + " is not compiled; add " + from.module() + " to this pom.xml");
            }
            for (String each : names) {
                MainClass to = types.get(each);
                if (to != null && !to.equals(from)) {
                    references.add(new Reference(from, to));
                }
            }
        });
    }

    List<MainClass> types() {
        return List.copyOf(types.values());
    }

    List<Reference> references() {
        return references;
    }

    private static Set<String> classNames(Path file) {
        Set<String> names = new TreeSet<>();
        try {
            for (PoolEntry entry : ClassFile.of().parse(file).constantPool()) {
                if (entry instanceof Utf8Entry text) {
                    CLASS_NAME.matcher(text.stringValue()).results().forEach(match -> names.add(match.group()));
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return names;
    }
}
