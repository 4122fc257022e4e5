package io.skep.compose.file;

import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import io.skep.common.variables.DotEnvParser;
import io.skep.common.variables.Interpolation;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Evaluates a file of variables in the syntax of Compose's {@code .env}. Messages never quote a value. */
final class DotEnv {
    private final String file;
    private final String text;
    private final Function<String, @Nullable String> outer;
    private final Diagnostics diagnostics;
    private final LoadBudget budget;
    private final Map<String, String> variables = new LinkedHashMap<>();

    /** @param outer the variables that take precedence over the file's own during interpolation */
    DotEnv(ComposeSource source, Function<String, @Nullable String> outer, Diagnostics diagnostics, LoadBudget budget)
            throws YamlException {
        this.file = source.name();
        this.outer = outer;
        this.diagnostics = diagnostics;
        this.budget = budget;
        this.text = decode(source.content());
    }

    private String decode(byte[] content) throws YamlException {
        if (content.length > ComposeSource.BYTES_MAX) {
            throw position(1).error("the file exceeds the limit of 1 MiB");
        }
        try {
            return TextDecoder.decode("the file", content);
        } catch (InvalidTextException e) {
            throw position(1).error(String.valueOf(e.getMessage()));
        }
    }

    /** @param raw whether values are taken as they are, without quotes, comments and variables */
    Map<String, String> parse(boolean raw) throws YamlException {
        for (DotEnvParser.Statement statement : statements(raw)) {
            String value = statement.name().isEmpty() ? null : value(statement);
            if (value != null) {
                budget.spend(position(statement.line()), value.length());
                variables.put(statement.name(), value);
            }
        }
        return variables;
    }

    private List<DotEnvParser.Statement> statements(boolean raw) throws YamlException {
        try {
            return DotEnvParser.parse(text, raw);
        } catch (DotEnvParser.SyntaxException e) {
            throw position(e.line()).error(String.valueOf(e.getMessage()));
        }
    }

    private @Nullable String value(DotEnvParser.Statement statement) throws YamlException {
        String value = statement.value();
        if (value == null) {
            return outer.apply(statement.name());
        }
        return statement.expands() ? expand(position(statement.line()), value) : value;
    }

    private String expand(YamlPosition start, String value) throws YamlException {
        try {
            return Interpolation.expand(
                    value,
                    name -> {
                        String found = outer.apply(name);
                        return found != null ? found : variables.get(name);
                    },
                    name -> diagnostics.add(Diagnostic.Severity.NOTE, start, "", Interpolation.unsetMessage(name)));
        } catch (IllegalArgumentException e) {
            throw start.error(String.valueOf(e.getMessage()));
        }
    }

    private YamlPosition position(int line) {
        return new YamlPosition(file, line);
    }
}
