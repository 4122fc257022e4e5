package io.skep.provision.inventory;

import io.skep.common.Digests;
import io.skep.yaml.YamlPosition;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import io.skep.yaml.YamlValue.Member;
import io.skep.yaml.YamlValue.Scalar;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/**
 * The files that keys such as {@code token-file} name. {@code skep cluster connect} does not write to their paths,
 * which may be anywhere. It keeps copies under the digests of the names, and a copy stands in for a missing file.
 */
public final class NamedFiles {
    /** Their keys are the user's or the daemon's, such as {@code max-file}. */
    private static final Set<String> FREE_FORM = Set.of("hosts", "daemon");

    private NamedFiles() {}

    static Path path(String name, YamlPosition position) {
        return name.startsWith("~/")
                ? Path.of(System.getProperty("user.home"), name.substring(2))
                : Path.of(position.file()).resolveSibling(name);
    }

    /** Returns the existing files that a cluster file names, by the names of their copies. */
    public static Map<String, Path> of(Path clusterFile, Path copies) throws IOException {
        Map<String, Path> files = new TreeMap<>();
        var _ = replace(YamlReader.read(clusterFile), FREE_FORM, name -> {
            Path file = isMissing(name) ? copies.resolve(copyName(name)) : path(name.text(), name.position());
            if (Files.isRegularFile(file) && file.toFile().length() <= ApiSettings.FILE_BYTES_MAX) {
                files.put(copyName(name), file);
            }
            return name;
        });
        return files;
    }

    /** Returns the document with the paths of the copies in place of missing files. */
    static YamlValue withCopies(YamlValue document, Path copies) {
        return replace(document, FREE_FORM, name -> {
            Path copy = copies.resolve(copyName(name)).toAbsolutePath();
            return Files.exists(copy) && isMissing(name) ? new Scalar(name.position(), copy.toString(), false) : name;
        });
    }

    private static boolean isMissing(Scalar name) {
        return Files.notExists(path(name.text(), name.position()));
    }

    private static String copyName(Scalar name) {
        return HexFormat.of().formatHex(Digests.sha256().digest(name.text().getBytes(StandardCharsets.UTF_8)));
    }

    private static YamlValue replace(YamlValue value, Set<String> skipped, UnaryOperator<Scalar> change) {
        if (!(value instanceof Mapping mapping)) {
            return value;
        }
        Map<String, Member> members = new LinkedHashMap<>(mapping.members());
        members.replaceAll((key, member) -> skipped.contains(key)
                ? member
                : new Member(
                        member.position(),
                        key.endsWith("-file") && member.value() instanceof Scalar name
                                ? change.apply(name)
                                : replace(member.value(), Set.of(), change)));
        return new Mapping(mapping.position(), members);
    }
}
