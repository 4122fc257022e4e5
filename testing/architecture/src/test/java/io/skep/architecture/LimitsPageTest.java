package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Compares the numbers on the manual's page of limits with the constants that {@code limits.txt} names for them. */
class LimitsPageTest {
    private static final String PAGE = Checkout.read(Checkout.ROOT.resolve("docs/reference/limits.md"));
    private static final Path CONSTANTS = Checkout.ROOT.resolve("testing/architecture/src/test/resources/limits.txt");
    private static final Pattern NUMBER = Pattern.compile("(?<![\\w-])(\\d+(?:[,.]\\d+)*)\\b(?: ([A-Za-z]+))?");
    private static final Map<String, String> PACKAGES = packagesOfClasses();

    /** A unit, with its spellings on the page and in the names of constants. */
    private enum Unit {
        MILLISECOND(1, "ms|MILLIS"),
        SECOND(1000, "s|seconds?|SECONDS"),
        MINUTE(60_000, "minutes?|MINUTES"),
        HOUR(3_600_000, "hours?|HOURS"),
        DAY(86_400_000, "days?|DAYS"),
        KIBI(1 << 10, "KiB|KIBIBYTES"),
        MEBI(1 << 20, "MiB?|MIB|MEBIBYTES"),
        GIBI(1 << 30, "GiB");

        private final long factor;
        private final String spellings;

        Unit(long factor, String spellings) {
            this.factor = factor;
            this.spellings = spellings;
        }

        static long factor(String... words) {
            return Arrays.stream(values())
                    .filter(unit -> Arrays.stream(words).anyMatch(word -> word.matches(unit.spellings)))
                    .mapToLong(unit -> unit.factor)
                    .findFirst()
                    .orElse(1);
        }
    }

    @Test
    void eachNumberEqualsItsConstant() throws ReflectiveOperationException {
        assertThat(differences(PAGE))
                .as("correct docs/reference/limits.md or %s", CONSTANTS)
                .isEmpty();
    }

    @Test
    void findsAWrongNumberAWrongUnitAndANewRow() throws ReflectiveOperationException {
        String page = PAGE.replaceFirst("\\| layers \\| \\d+", "| layers | 1")
                        .replaceFirst("(\\| node down \\| \\d+) hours", "$1 days")
                + "| bees | 7 | rejected |\n";

        assertThat(differences(page))
                .anyMatch(line -> line.contains("LAYERS_MAX"))
                .anyMatch(line -> line.contains("ORPHANED_AFTER"))
                .anyMatch(line -> line.contains("bees"));
    }

    private static List<String> differences(String page) throws ReflectiveOperationException {
        List<String> differences = new ArrayList<>();
        Map<String, String> unused = rows(Checkout.read(CONSTANTS));
        for (Map.Entry<String, String> row : rows(page).entrySet()) {
            List<MatchResult> numbers = NUMBER.matcher(row.getValue().replaceAll("`[^`]*`", ""))
                    .results()
                    .toList();
            List<String> constants = Optional.ofNullable(unused.remove(row.getKey()))
                    .map(entries -> List.of(entries.split(" ", -1)))
                    .orElse(List.of());
            if (numbers.size() != constants.size()) {
                differences.add("%s has %d numbers, but %d entries in limits.txt"
                        .formatted(row.getKey(), numbers.size(), constants.size()));
                continue;
            }
            for (int i = 0; i < numbers.size(); i++) {
                String constant = constants.get(i);
                if (!constant.equals("-") && !matches(numbers.get(i), constant)) {
                    differences.add("%s says \"%s\", but %s is %s"
                            .formatted(row.getKey(), numbers.get(i).group(), constant, read(constant)));
                }
            }
        }
        unused.keySet().forEach(row -> differences.add(row + " is not on the page"));
        return differences;
    }

    /** Returns the second cell of each row by its section and first cell, with links reduced to their text. */
    private static Map<String, String> rows(String text) {
        Map<String, String> rows = new LinkedHashMap<>();
        String section = "";
        for (String line :
                text.replaceAll("\\[([^]]*)]\\([^)]*\\)", "$1").lines().toList()) {
            String[] cells = line.replaceFirst("^\\| ", "").split(" \\| ", -1);
            if (line.startsWith("## ")) {
                section = line.substring("## ".length());
            } else if (cells.length > 1) {
                rows.put(section + ": " + cells[0], cells[1]);
            }
        }
        return rows;
    }

    private static boolean matches(MatchResult number, String constant) throws ReflectiveOperationException {
        long documented = new BigDecimal(number.group(1).replace(",", ""))
                .multiply(BigDecimal.valueOf(Unit.factor(Objects.requireNonNullElse(number.group(2), ""))))
                .longValueExact();
        Object value = read(constant);
        return value instanceof Duration duration
                ? documented == duration.toMillis()
                : documented == ((Number) value).longValue() * Unit.factor(constant.split("[._]", -1));
    }

    private static Object read(String constant) throws ReflectiveOperationException {
        String[] names = constant.split("\\.", -1);
        String outerClass = names[0].replaceFirst("\\$.*", "");
        String packageName = Objects.requireNonNull(PACKAGES.get(outerClass), "class " + outerClass + " not found");
        Object value =
                field(Class.forName(packageName + "." + names[0]), names[1]).get(null);
        return names.length == 2 ? value : field(value.getClass(), names[2]).get(value);
    }

    private static Field field(Class<?> type, String name) throws NoSuchFieldException {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }

    private static Map<String, String> packagesOfClasses() {
        Map<String, String> packages = new HashMap<>();
        for (String module : Checkout.modules()) {
            Path sources = Checkout.ROOT.resolve(module + "/src/main/java");
            for (Path file : Checkout.files(sources, ".java")) {
                packages.put(
                        file.getFileName().toString().replace(".java", ""),
                        sources.relativize(file.resolveSibling("")).toString().replace('/', '.'));
            }
        }
        return packages;
    }
}
