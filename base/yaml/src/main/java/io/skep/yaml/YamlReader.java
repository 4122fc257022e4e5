package io.skep.yaml;

import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import io.skep.yaml.YamlValue.Member;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Parse;
import org.snakeyaml.engine.v2.events.AliasEvent;
import org.snakeyaml.engine.v2.events.CollectionEndEvent;
import org.snakeyaml.engine.v2.events.CollectionStartEvent;
import org.snakeyaml.engine.v2.events.DocumentStartEvent;
import org.snakeyaml.engine.v2.events.Event;
import org.snakeyaml.engine.v2.events.MappingStartEvent;
import org.snakeyaml.engine.v2.events.NodeEvent;
import org.snakeyaml.engine.v2.events.ScalarEvent;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.ReaderException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;

/**
 * Reads a YAML file, in UTF-8 or in UTF-16 with a byte order mark. The size and depth limits apply after alias
 * expansion, so a caller may walk the result recursively.
 */
public final class YamlReader {
    public static final int BYTES_MAX = 1 << 20;
    static final int DEPTH_MAX = 32;
    static final int KEY_LENGTH_MAX = 1024;

    /** The size limit after alias expansion. Each value counts as one, plus the length of a scalar. */
    private static final long EXPANDED_SIZE_MAX = 8L * BYTES_MAX;

    private static final String STANDARD_TAGS = "tag:yaml.org,2002:";

    private record Anchored(YamlValue value, String tag, long size, int height) {}

    private final String file;
    private final Set<String> tags;
    private final Iterator<Event> events;
    private final Map<String, Anchored> anchors = new HashMap<>();
    private long size;
    private int deepest;

    private YamlReader(String file, String text, Set<String> tags) {
        this.file = file;
        this.tags = tags;
        // Buffer the whole text, because a buffer boundary could split a surrogate pair.
        LoadSettings settings =
                LoadSettings.builder().setBufferSize(text.length() + 2).build();
        this.events = new Parse(settings).parseString(text).iterator();
    }

    /** Reads a file. An empty one gives a null scalar. */
    public static YamlValue read(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new IOException(file + " is a directory; name a YAML file");
        }
        try (InputStream in = Files.newInputStream(file)) {
            return parse(file.toString(), in.readNBytes(BYTES_MAX + 1));
        }
    }

    /** Reads the content of a file, which error messages call {@code file}. */
    public static YamlValue parse(String file, byte[] content) throws YamlException {
        List<YamlValue> documents = parse(file, content, Set.of(), false);
        return documents.isEmpty() ? new YamlValue.Scalar(new YamlPosition(file, 1), "", true) : documents.getFirst();
    }

    /** Reads all non-empty documents. Mapping values may carry the given tags, such as {@code !reset}. */
    public static List<YamlValue> parseAll(String file, byte[] content, Set<String> tags) throws YamlException {
        return parse(file, content, tags, true);
    }

    private static List<YamlValue> parse(String file, byte[] content, Set<String> tags, boolean several)
            throws YamlException {
        YamlPosition start = new YamlPosition(file, 1);
        if (content.length > BYTES_MAX) {
            throw start.error("the file exceeds the limit of 1 MiB");
        }
        String text;
        try {
            text = TextDecoder.decode("the file", content).replace("\r\n", "\n");
        } catch (InvalidTextException e) {
            throw start.error(String.valueOf(e.getMessage()));
        }
        try {
            return new YamlReader(file, text, tags).documents(several);
        } catch (MarkedYamlEngineException e) {
            int line = e.getProblemMark().map(mark -> mark.getLine() + 1).orElse(1);
            throw new YamlPosition(file, line).error("invalid YAML: " + e.getProblem() + noBreakSpace(text, line));
        } catch (ReaderException e) {
            long breaks = text.codePoints()
                    .takeWhile(c -> c != e.getCodePoint())
                    .filter(c -> c == '\n')
                    .count();
            throw new YamlPosition(file, (int) breaks + 1)
                    .error("invalid YAML: the character U+%04X is not allowed".formatted(e.getCodePoint()));
        } catch (YamlEngineException e) {
            throw start.error("invalid YAML: " + e.getMessage());
        }
    }

    /** Returns a hint about no-break spaces, which look like spaces and are common in text copied from web pages. */
    private static String noBreakSpace(String text, int errorLine) {
        int line = 1
                + (int) text.lines()
                        .takeWhile(each -> each.indexOf('\u00a0') < 0)
                        .count();
        return text.indexOf('\u00a0') < 0 || line > errorLine
                ? ""
                : "; line " + line + " has a no-break space (U+00A0), which is not a space to YAML";
    }

    private List<YamlValue> documents(boolean several) throws YamlException {
        List<YamlValue> documents = new ArrayList<>();
        while (events.hasNext()) {
            if (events.next() instanceof DocumentStartEvent start) {
                YamlValue next = value(events.next(), 1);
                if (next.isNull()) {
                    continue;
                }
                if (!several && !documents.isEmpty()) {
                    throw position(start).error("the file has a second document; remove the \"---\"");
                }
                documents.add(next);
            }
        }
        return documents;
    }

    private YamlValue value(Event event, int depth) throws YamlException {
        return value(event, depth, Set.of());
    }

    private YamlValue value(Event event, int depth, Set<String> allowedTags) throws YamlException {
        YamlPosition position = position(event);
        String tag = tag(event);
        if (!tag.isEmpty() && !allowedTags.contains(tag)) {
            throw position.error(
                    tags.contains(tag)
                            ? "the tag " + tag + " is allowed only on the value of a key"
                            : "unsupported tag " + tag + "; quote a value that starts with \"!\"");
        }
        if (event instanceof AliasEvent alias) {
            Anchored anchored = anchors.get(alias.getAlias().getValue());
            if (anchored == null) {
                throw position.error("the alias *" + alias.getAlias().getValue() + " has no anchor before it");
            }
            count(position, anchored.size(), depth + anchored.height());
            return anchored.value();
        }
        long sizeBefore = size;
        int deepestBefore = deepest;
        deepest = 0;
        count(position, 1, depth);
        YamlValue value;
        if (event instanceof ScalarEvent scalar) {
            count(position, scalar.getValue().length(), depth);
            boolean text =
                    scalar.getTag().filter((STANDARD_TAGS + "str")::equals).isPresent();
            value = new YamlValue.Scalar(position, scalar.getValue(), scalar.isPlain() && !text);
        } else {
            value = event instanceof MappingStartEvent ? mapping(position, depth) : sequence(position, depth);
        }
        Anchored anchored = new Anchored(value, tag, size - sizeBefore, deepest - depth);
        ((NodeEvent) event).getAnchor().ifPresent(anchor -> anchors.put(anchor.getValue(), anchored));
        deepest = Math.max(deepest, deepestBefore);
        return value;
    }

    private YamlValue sequence(YamlPosition position, int depth) throws YamlException {
        List<YamlValue> items = new ArrayList<>();
        for (Event event = events.next(); !(event instanceof CollectionEndEvent); event = events.next()) {
            items.add(value(event, depth + 1));
        }
        return new YamlValue.Sequence(position, List.copyOf(items));
    }

    private YamlValue mapping(YamlPosition position, int depth) throws YamlException {
        Map<String, Member> members = new LinkedHashMap<>();
        List<YamlValue> merged = new ArrayList<>();
        for (Event event = events.next(); !(event instanceof CollectionEndEvent); event = events.next()) {
            YamlPosition at = position(event);
            if (!(value(event, depth + 1) instanceof YamlValue.Scalar key)
                    || key.text().length() > KEY_LENGTH_MAX) {
                throw at.error("a key must be a text of at most " + KEY_LENGTH_MAX + " characters");
            }
            Event start = events.next();
            String tag = tag(start);
            YamlValue value = value(start, depth + 1, tags);
            if (key.plain() && key.text().equals("<<")) {
                merged.addAll(value instanceof YamlValue.Sequence several ? several.items() : List.of(value));
                continue;
            }
            Member first = members.put(key.text(), new Member(at, value, tag));
            if (first != null) {
                throw at.error("duplicate key \"" + key.text() + "\"; it is also on line "
                        + first.position().line());
            }
        }
        for (YamlValue other : merged) {
            other.asMapping("the value of <<").members().forEach(members::putIfAbsent);
        }
        return new YamlValue.Mapping(position, Collections.unmodifiableMap(members));
    }

    private void count(YamlPosition position, long added, int depth) throws YamlException {
        size += added;
        deepest = Math.max(deepest, depth);
        if (depth > DEPTH_MAX) {
            throw position.error("nesting exceeds the limit of " + DEPTH_MAX + " levels");
        }
        if (size > EXPANDED_SIZE_MAX) {
            throw position.error("with its aliases expanded, the file exceeds the limit of 8 MiB");
        }
    }

    /** Returns the tag of the value that starts with this event, or the empty string for a standard one. */
    private String tag(Event event) {
        Optional<String> tag = switch (event) {
            case ScalarEvent scalar -> scalar.getTag();
            case CollectionStartEvent collection -> collection.getTag();
            case AliasEvent alias ->
                Optional.ofNullable(anchors.get(alias.getAlias().getValue())).map(Anchored::tag);
            default -> Optional.empty();
        };
        return tag.filter(name -> !name.startsWith(STANDARD_TAGS)).orElse("");
    }

    private YamlPosition position(Event event) {
        return new YamlPosition(
                file, event.getStartMark().map(mark -> mark.getLine() + 1).orElse(1));
    }
}
