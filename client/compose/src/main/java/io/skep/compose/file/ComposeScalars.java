package io.skep.compose.file;

import io.skep.common.text.ByteSizes;
import io.skep.common.text.GoDuration;
import io.skep.yaml.YamlValue.Scalar;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Converts scalars to the types of their keys. Each method throws IllegalArgumentException with the expected form. */
final class ComposeScalars {
    private static final int NUMBER_LENGTH_MAX = 64;
    private static final Pattern INTEGER = Pattern.compile("([-+]?)(?:0[xX](\\p{XDigit}+)|0[oO]?([0-7]+)|([0-9]+))");
    private static final Pattern DECIMAL =
            Pattern.compile("[-+]?(?:\\.[0-9]+|[0-9]+(?:\\.[0-9]*)?)(?:[eE][-+]?[0-9]{1,2})?");

    private ComposeScalars() {}

    static Object convert(ComposeKey key, Scalar scalar) {
        String text = scalar.text();
        String word = text.toLowerCase(Locale.ROOT);
        return switch (key.type) {
            case CHOICE -> {
                if (!key.choices.contains(text) && !key.choices.contains(word)) {
                    throw invalid(text, "one of " + String.join(", ", key.choices));
                }
                yield key.choices.contains(text) ? text : word;
            }
            case BOOL ->
                switch (word) {
                    case "true", "yes", "y", "on" -> true;
                    case "false", "no", "n", "off" -> false;
                    default -> throw invalid(text, "true or false");
                };
            case INT -> {
                Long number = integer(text);
                if (number == null) {
                    throw invalid(text, "a whole number");
                }
                yield number;
            }
            case NUMBER -> {
                if (!isDecimal(text) || new BigDecimal(text).abs().doubleValue() > 1e9 || text.startsWith("-")) {
                    throw invalid(text, "a number such as 0.5");
                }
                yield new BigDecimal(text);
            }
            case SIZE -> text.equals("-1") ? -1L : ByteSizes.parse(text);
            case DURATION -> duration(text);
            case MODE -> mode(scalar);
            default -> text;
        };
    }

    private static long duration(String text) {
        String expected = "a duration with a unit, such as 30s or 1m30s";
        if (text.length() > NUMBER_LENGTH_MAX) {
            throw invalid(text, expected);
        }
        try {
            return GoDuration.parse(text);
        } catch (IllegalArgumentException e) {
            throw invalid(text, expected);
        }
    }

    /** A quoted mode is octal. An unquoted one is a YAML number, and octal only with a leading zero. */
    private static long mode(Scalar scalar) {
        String text = scalar.text();
        Long mode = integer(scalar.plain() || text.startsWith("0") ? text : "0" + text);
        if (mode == null || mode < 0 || mode > 07777 || (!scalar.plain() && text.matches(".*[89].*"))) {
            throw invalid(text, "permission bits such as 0440");
        }
        return mode;
    }

    /** Returns a scalar as Docker and Compose read it: they parse and reformat unquoted numbers and booleans. */
    static String asDockerReadsIt(Scalar scalar) {
        String text = scalar.text();
        if (!scalar.plain() || text.length() > NUMBER_LENGTH_MAX || text.startsWith("_")) {
            return text;
        }
        if (text.matches("True|TRUE|False|FALSE")) {
            return text.toLowerCase(Locale.ROOT);
        }
        String digits = text.replace("_", "");
        Long whole = integer(digits);
        if (whole != null) {
            return whole.toString();
        }
        // Docker would print other magnitudes with an exponent, and round long IDs.
        if (isDecimal(digits) && !digits.matches("[-+]?[0-9]+")) {
            double size = Math.abs(Double.parseDouble(digits));
            if (size == 0 || (size >= 1e-4 && size < 1e21)) {
                return BigDecimal.valueOf(Double.parseDouble(digits))
                        .stripTrailingZeros()
                        .toPlainString();
            }
        }
        return text;
    }

    private static boolean isDecimal(String text) {
        return text.length() <= NUMBER_LENGTH_MAX && DECIMAL.matcher(text).matches();
    }

    private static @Nullable Long integer(String text) {
        Matcher parts = INTEGER.matcher(text);
        if (text.length() > NUMBER_LENGTH_MAX || !parts.matches()) {
            return null;
        }
        BigInteger number = parts.group(2) != null
                ? new BigInteger(parts.group(1) + parts.group(2), 16)
                : parts.group(3) != null ? new BigInteger(parts.group(1) + parts.group(3), 8) : new BigInteger(text);
        return number.bitLength() < Long.SIZE ? number.longValue() : null;
    }

    static IllegalArgumentException invalid(String text, String expected) {
        return new IllegalArgumentException("invalid value \"" + text + "\": expected " + expected);
    }
}
