package io.skep.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.EngineException;
import io.skep.containerd.Containerd;
import io.skep.engine.Engine;
import io.skep.image.Images;
import io.skep.network.Networks;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.constantpool.Utf8Entry;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Package dependencies are acyclic, also within a module, where Maven does not enforce it. They are read from the
 * compiled classes, so that none is missed.
 */
class PackageOrderTest {
    private static final Pattern PACKAGE = Pattern.compile("\\b(io/skep(?:/[a-z]+)+)/[A-Z]");

    /** By package the others that it uses, each with a class that does. */
    private final Map<String, Map<String, String>> uses = new TreeMap<>();

    @Test
    void noPackageIsUsedByOneThatItUses() throws Exception {
        for (Class<?> room : List.of(
                EngineException.class,
                Containerd.class,
                Images.class,
                Networks.class,
                Engine.class,
                EngineExecutor.class)) {
            read(Path.of(
                    room.getProtectionDomain().getCodeSource().getLocation().toURI()));
        }
        List<String> circles = new ArrayList<>();
        uses.forEach((user, all) -> all.forEach((used, by) -> {
            if (reaches(used, user, new HashSet<>())) {
                circles.add(by + " uses " + used + ", which uses " + user);
            }
        }));
        assertThat(circles).isEmpty();
        assertThat(uses.get("io/skep/network")).containsKey("io/skep/network/kernel");
        assertThat(uses.get("io/skep/engine")).containsKey("io/skep/engine/log");
    }

    private boolean reaches(String from, String to, Set<String> seen) {
        return from.equals(to)
                || (seen.add(from)
                        && uses.getOrDefault(from, Map.of()).keySet().stream()
                                .anyMatch(each -> reaches(each, to, seen)));
    }

    private void read(Path room) throws IOException {
        if (Files.isDirectory(room)) {
            readClasses(room);
            return;
        }
        try (FileSystem jar = FileSystems.newFileSystem(room, Map.of())) {
            readClasses(jar.getPath("/"));
        }
    }

    private void readClasses(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file :
                    files.filter(each -> each.toString().endsWith(".class")).toList()) {
                read(ClassFile.of().parse(Files.readAllBytes(file)));
            }
        }
    }

    private void read(ClassModel model) {
        String name = model.thisClass().asInternalName();
        String own = name.substring(0, name.lastIndexOf('/'));
        for (PoolEntry entry : model.constantPool()) {
            if (entry instanceof Utf8Entry text) {
                Matcher used = PACKAGE.matcher(text.stringValue());
                while (used.find()) {
                    if (!used.group(1).equals(own)) {
                        uses.computeIfAbsent(own, _ -> new TreeMap<>()).putIfAbsent(used.group(1), name);
                    }
                }
            }
        }
    }
}
