package io.skep.config;

import com.google.gson.stream.JsonReader;
import io.skep.common.json.InvalidJsonException;
import io.skep.common.json.JsonTree;
import io.skep.config.ConfigJson.Position;
import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses a hand-written JSON file. Unlike {@link JsonTree}, it gives the line and column of every value and error, and
 * rejects duplicate keys. Nesting is limited to {@link #MAXIMUM_DEPTH}.
 */
final class ConfigJsonParser {
    static final int MAXIMUM_DEPTH = 32;

    /** Finds the keys and values of a valid document in their order, because the reader does not say where they are. */
    private static final Pattern TOKEN = Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|[{\\[]|[\\w.+-]++");

    private final String text;
    private final JsonReader reader;
    private final Matcher tokens;
    private int counted;
    private Position position = new Position(1, 1);

    private ConfigJsonParser(String text) {
        this.text = text;
        reader = new JsonReader(new StringReader(text));
        tokens = TOKEN.matcher(text);
    }

    /** A JSON syntax error. */
    static final class SyntaxException extends Exception {
        private final transient Position position;

        SyntaxException(Position position, String message) {
            super(message);
            this.position = position;
        }

        Position position() {
            return position;
        }
    }

    static ConfigJson parse(String text) throws SyntaxException {
        ConfigJsonParser parser = new ConfigJsonParser(text);
        try {
            JsonTree.read(text, MAXIMUM_DEPTH);
            return parser.value();
        } catch (InvalidJsonException e) {
            throw new SyntaxException(parser.advanceTo(e.offset()), e.problem());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private ConfigJson value() throws IOException, SyntaxException {
        Position at = nextPosition();
        return switch (reader.peek()) {
            case BEGIN_OBJECT -> new ConfigJson.Members(at, members());
            case BEGIN_ARRAY -> {
                List<ConfigJson> elements = new ArrayList<>();
                for (reader.beginArray(); reader.hasNext(); ) {
                    elements.add(value());
                }
                reader.endArray();
                yield new ConfigJson.Array(at, List.copyOf(elements));
            }
            case STRING -> new ConfigJson.Text(at, reader.nextString());
            case NUMBER -> new ConfigJson.Numeral(at, reader.nextString());
            case BOOLEAN -> new ConfigJson.Bool(at, reader.nextBoolean());
            default -> {
                reader.nextNull();
                yield new ConfigJson.Null(at);
            }
        };
    }

    private List<ConfigJson.Member> members() throws IOException, SyntaxException {
        List<ConfigJson.Member> members = new ArrayList<>();
        Map<String, Position> seen = new HashMap<>();
        for (reader.beginObject(); reader.hasNext(); ) {
            Position at = nextPosition();
            String name = reader.nextName();
            Position first = seen.putIfAbsent(name, at);
            if (first != null) {
                throw new SyntaxException(
                        at, "duplicate key \"" + name + "\", first set in line " + first.line() + "; remove one");
            }
            members.add(new ConfigJson.Member(at, name, value()));
        }
        reader.endObject();
        return List.copyOf(members);
    }

    private Position nextPosition() {
        return advanceTo(tokens.find() ? tokens.start() : text.length());
    }

    private Position advanceTo(int offset) {
        for (; counted < offset; counted += Character.charCount(text.codePointAt(counted))) {
            position = text.charAt(counted) == '\n'
                    ? new Position(position.line() + 1, 1)
                    : new Position(position.line(), position.column() + 1);
        }
        return position;
    }
}
