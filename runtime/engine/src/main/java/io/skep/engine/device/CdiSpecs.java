package io.skep.engine.device;

import io.skep.common.text.ControlCharacters;
import io.skep.engine.record.DeviceRequest;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The CDI spec directories of this host. A later directory overrides the devices of an earlier one.
 *
 * <p>Each use lists the directories, and parses only the files that have changed. An invalid file is logged once and
 * skipped; so are the files beyond {@value #FILES_MAX} in a directory. Thread-safe.
 */
public final class CdiSpecs {
    private static final Logger LOG = LoggerFactory.getLogger(CdiSpecs.class);
    private static final int FILES_MAX = 256;

    /**
     * A file as it was last read.
     *
     * @param version its inode, size and modification time
     * @param spec null if it is invalid
     */
    private record Parsed(List<Object> version, @Nullable CdiSpec spec, String error) {}

    private final List<Path> directories;
    private Map<Path, Parsed> cache = Map.of();
    private List<String> logged = List.of();

    public CdiSpecs(List<Path> directories) {
        this.directories = List.copyOf(directories);
    }

    public List<Path> directories() {
        return directories;
    }

    /** Returns the qualified names of all devices, sorted. */
    public List<String> names() {
        return catalog().names();
    }

    /**
     * Returns the edits for a container's device requests.
     *
     * @throws io.skep.common.EngineException if a request is invalid or names an unknown device
     */
    public CdiEdits resolve(List<DeviceRequest> requests) {
        return requests.isEmpty() ? CdiEdits.NONE : catalog().resolve(requests);
    }

    synchronized CdiCatalog catalog() {
        Map<Path, Parsed> current = new HashMap<>();
        SortedMap<String, CdiSpec> devices = new TreeMap<>();
        List<String> problems = new ArrayList<>();
        for (Path directory : directories) {
            Map<String, Path> defined = new HashMap<>();
            for (Path file : files(directory, problems)) {
                Parsed parsed = parse(file);
                current.put(file, parsed);
                CdiSpec spec = parsed.spec();
                if (spec == null) {
                    problems.add(parsed.error());
                    continue;
                }
                for (String name : spec.devices().keySet()) {
                    Path other = defined.putIfAbsent(name, file);
                    if (other == null) {
                        devices.put(name, spec);
                    } else {
                        devices.remove(name);
                        problems.add(file + ": device " + name + " is also defined in " + other + "; remove one");
                    }
                }
            }
        }
        cache = current;
        if (!problems.equals(logged)) {
            problems.forEach(problem -> LOG.warn("cdi: ignored {}", ControlCharacters.escape(problem)));
            logged = problems;
        }
        return new CdiCatalog(devices, problems, directories);
    }

    private static Set<Path> files(Path directory, List<String> problems) {
        Set<Path> files = new TreeSet<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            for (Path file : entries) {
                String name = file.toString();
                if ((name.endsWith(".json") || name.endsWith(".yaml")) && Files.isRegularFile(file)) {
                    if (files.size() == FILES_MAX) {
                        problems.add(directory + ": more than " + FILES_MAX + " CDI specs; remove some");
                        break;
                    }
                    files.add(file);
                } else if (name.endsWith(".yml") && problems.size() < FILES_MAX) {
                    problems.add(file + ": the name of a CDI spec must end in .yaml or .json");
                }
            }
        } catch (NoSuchFileException e) {
            // Most hosts have no CDI specs.
        } catch (IOException | DirectoryIteratorException e) {
            problems.add(directory + ": failed to list the directory: " + e);
        }
        return files;
    }

    private Parsed parse(Path file) {
        List<Object> version = List.of();
        try {
            BasicFileAttributes status = Files.readAttributes(file, BasicFileAttributes.class);
            version = Arrays.asList(status.fileKey(), status.size(), status.lastModifiedTime());
            Parsed known = cache.get(file);
            return known != null && known.version().equals(version)
                    ? known
                    : new Parsed(version, CdiSpec.read(file), "");
        } catch (IOException e) {
            String message = String.valueOf(e.getMessage());
            return new Parsed(version, null, message.startsWith(file + ":") ? message : file + ": " + e);
        }
    }
}
