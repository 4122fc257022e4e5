package io.skep.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.dashboard.command.CommandRequests;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads the commands of hints from the daemon's sources, and checks that the dashboard makes buttons of them. */
class FixButtonsTest {
    private static final Pattern HAS_FIXES = Pattern.compile("\\bHint\\b|\\\\nskep ");
    private static final Pattern TOKEN =
            Pattern.compile("(?s)/\\*.*?\\*/|//[^\n]*|\"(?:\\\\.|[^\"\\\\])*+\"|'\\\\?.'|\\w+|\\S");

    private static final Pattern ONLY_READS = Pattern.compile("skep (why|doctor|net check|node preview-loss"
            + "|stack following|(stack|app) history|volume files|(\\w+ )*(logs|status|ls$)|.* --help).*");

    /** These need a host, a file or credentials. The last one would also reset the registry's other settings. */
    private static final Pattern NEEDS_TERMINAL = Pattern.compile(
            "skep (cluster|certs|compose|secret|recover|node prune"
                    + "|swarm (init|leave|unlock)|proxy acme|volume (export|import)|.* --with-registry-auth|registry up).*");

    /** The beginnings that another expression completes, and a pattern. */
    private static final Pattern INCOMPLETE = Pattern.compile(
            "skep( 1| backup 1| service update( 1 1)?| proxy retry| stack sync| volume (adopt( 1)?|release)|.*\\(.*)?");

    private static final List<String> ASSEMBLED = List.of(
            "skep app failback shop",
            "skep app failover shop --node-is-off",
            "skep app protect shop --method periodic --accept-loss 5m",
            "skep app protect shop --off",
            "skep backup check",
            "skep backup run",
            "skep proxy retry '*.example.com'",
            "skep service update --force web",
            "skep service update --reserve-memory SIZE --reserve-cpu CPUS --generic-resource-rm gpu web",
            "skep stack rollback shop --abandon",
            "skep stack rollback shop --to 2 --data",
            "skep update run web --retry",
            "skep volume move data --cancel",
            "skep volume replicate --undo data",
            "skep volume replicate data --accept-empty",
            "skep volume replicate data --now");

    @Test
    void eachFixThatNeedsOnlyTheApiIsAButtonWhoseCommandParses() throws IOException, InterruptedException {
        Set<String> hints = hintsInSources();
        assertThat(hints).contains("skep app restart 1", "skep backup cancel", "skep volume rename 1 1");
        Stream.of(ONLY_READS, NEEDS_TERMINAL, INCOMPLETE).forEach(kind -> hints.removeIf(kind.asMatchPredicate()));
        hints.addAll(ASSEMBLED);

        SoftAssertions softly = new SoftAssertions();
        for (String hint : hints) {
            List<JsonView> fixes = fixes(hint.replaceAll("SIZE|DURATION", "5m")
                    .replace("CPUS", "1")
                    .replace("--at 1", "--at 2026-03-01T03:00:00Z"));
            softly.assertThat(fixes)
                    .as("the button for %s; see OfferedCommand", hint)
                    .hasSize(1);
            for (JsonView fix : fixes) {
                List<String> words = fix.list("Commands").getFirst().strings();
                softly.assertThatCode(() -> DashboardInterpreter.subcommand(words)
                                .getCommandSpec()
                                .root()
                                .commandLine()
                                .parseArgs(words.toArray(String[]::new)))
                        .as(hint)
                        .doesNotThrowAnyException();
            }
        }
        softly.assertAll();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            app failover shop --node-is-off | writes_since_copy [shop]
            app protect shop --off | second_copy [shop]
            app restore shop | writes_since_backup [shop]
            backup accept photos | larger_backups [photos]
            node rm elm | data_on_node [elm]
            service update --limit-memory SIZE --force web | container_files [web]
            service update --label-add io.skep.backup.disposable=/cache web | backups_of_path [web] /cache
            stack rollback shop --to 2 --data | writes_since_deployment [shop]
            stack rm shop --volumes | deleted [shop]
            stack sync --force shop | manual_changes [shop]
            volume adopt photos --node elm | writes_not_on_node [photos] elm
            volume release photos /srv/music | released [photos, /srv/music]
            volume rename old photos | replaced [photos]
            volume repair photos | damaged_files [photos]
            volume replicate photos --accept-empty | second_copy [photos]
            volume replicate --undo photos | second_copy [photos]
            volume restore photos --to elm | writes_since_backup [photos]
            volume rm photos --node elm | deleted [photos] elm
            volume rm /srv/music | forgotten [/srv/music]
            app protect shop | ''
            service update --limit-memory SIZE web | ''
            stack rollback shop --to 2 | ''
            volume replicate photos --now | ''
            """)
    void aFixNamesTheDataThatItLoses(String command, String loss) throws InterruptedException {
        assertThat(fixes("skep " + command).getFirst().list("Request", "Losses").stream()
                        .map(each ->
                                (each.text("Kind") + " " + each.strings("Subjects") + " " + each.text("Place")).strip())
                        .collect(Collectors.joining("; ")))
                .isEqualTo(loss);
    }

    private static Set<String> hintsInSources() throws IOException {
        Set<String> hints = new TreeSet<>();
        for (String group : List.of("cluster", "runtime", "server")) {
            try (Stream<Path> files = Files.walk(Path.of("../..", group))) {
                for (Path file : files.filter(each -> each.toString().matches(".*/src/main/.*\\.java"))
                        .toList()) {
                    String source = Files.readString(file);
                    if (source.contains("skep ") && HAS_FIXES.matcher(source).find()) {
                        concatenations(source).stream()
                                .flatMap(text -> text.replace("\\n", "\n").lines())
                                .filter(line -> line.startsWith("skep "))
                                .forEach(line -> hints.add(line.strip()));
                    }
                }
            }
        }
        return hints;
    }

    /** Returns the expressions that begin with a literal that has a command. Their other operands read as 1. */
    private static List<String> concatenations(String source) {
        List<String> found = new ArrayList<>();
        Matcher tokens = TOKEN.matcher(source);
        while (tokens.find()) {
            if (tokens.group().matches("\"(.*\\\\n)?skep .*")) {
                found.add(concatenation(tokens));
            }
        }
        return found;
    }

    private static String concatenation(Matcher tokens) {
        StringBuilder text = new StringBuilder();
        int depth = 0;
        boolean beginsOperand = true;
        do {
            String token = tokens.group();
            if (depth == 0 && ",;:)".contains(token)) {
                break;
            } else if (beginsOperand) {
                text.append(token.startsWith("\"") ? token.substring(1, token.length() - 1) : "1");
            }
            depth += token.equals("(") ? 1 : token.equals(")") ? -1 : 0;
            beginsOperand = depth == 0 && token.equals("+");
        } while (tokens.find());
        return text.toString();
    }

    private static List<JsonView> fixes(String hint) throws InterruptedException {
        return send("fixes", Map.of("Hints", List.of(hint))).list("Fixes");
    }

    private static JsonView send(String operation, Map<String, ?> request) throws InterruptedException {
        List<Map<String, ?>> events = new CopyOnWriteArrayList<>();
        new CommandRequests(new DashboardInterpreter())
                .handle(
                        operation,
                        JsonText.compact(request).getBytes(UTF_8),
                        () -> {
                            throw new IOException("no daemon");
                        },
                        events::add);
        return new JsonView(events.getLast());
    }
}
