package io.skep.dashboard.command;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.common.json.JsonView;
import io.skep.dashboard.report.CommandEvent.Step;
import io.skep.dashboard.report.CommandFailure;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.http.JsonText;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CommandRequestsTest {
    private final List<String> executed = new CopyOnWriteArrayList<>();
    private final List<Map<String, ?>> events = new CopyOnWriteArrayList<>();
    private ScriptedInterpreter script = ScriptedInterpreter.ECHO;
    private final CommandRequests requests =
            new CommandRequests((ScriptedInterpreter) (arguments, user, transcript) -> {
                executed.add(String.join(" ", arguments));
                return script.run(arguments, user, transcript);
            });

    @Test
    void rejectsWhatWouldUseThisHost() throws InterruptedException {
        for (String line : List.of(
                "stack deploy shop",
                "volume export data here",
                "--context other stop web",
                "stop web --context other",
                "stop web -cother",
                "stop web --file=compose.yaml",
                "stop @arguments",
                "stop -p @arguments",
                "stop -p --context",
                "stop -p",
                "stop -p= web",
                "stop -- web",
                "stack rollback --data",
                "service update --with-registry-auth web")) {
            assertThat(errors(preview("start web", line))).as(line).hasSize(1);
        }
        assertThat(executed).isEmpty();
    }

    @Test
    void describesOnlyTheHintsThatNeedNoTerminal() throws InterruptedException {
        List<String> hints = List.of(
                "skep app protect --dry-run shop",
                "skep node demote 'my pi'\nskep node rm 'my pi'",
                "skep service update --limit-memory SIZE web",
                "skep stack rollback service:web --data",
                "skep stack sync shop",
                "skep why web",
                "reboot\nskep start web",
                "skep stop web && true",
                "skep stop $NAME",
                "skep stop 'web",
                "");

        assertThat(send("fixes", Map.of("Hints", hints)).list("Fixes"))
                .map(fix -> fix.text("Request", "Command") + " "
                        + fix.at("Commands").value() + " " + fix.text("Permission") + " "
                        + fix.list("Request", "Losses").size())
                .containsExactly(
                        "app protect [[app, protect, shop]] system ls 0",
                        "node rm [[node, demote, my pi], [node, rm, my pi]] system ls 1",
                        "service update [[service, update, --limit-memory, SIZE, web]] service update web 0",
                        "stack rollback [[stack, rollback, service:web, --data]] service update web 0",
                        "stack sync [[stack, sync, shop]] stack deploy shop 0");
    }

    @Test
    void previewNamesTheLostDataAndRunsOnlyDryRuns() throws InterruptedException {
        JsonView preview = preview("stop web", "volume rm photos --node elm", "node rebalance --cancel");
        assertThat(preview.list("Plans"))
                .map(plan -> plan.text("Type"))
                .containsExactly("Lifecycle", "Request", "Request");
        assertThat(preview.list("Plans").get(1).text("Options", "--node")).isEqualTo("elm");
        assertThat(preview.list("Losses"))
                .map(loss -> loss.text("Kind") + " " + loss.strings("Subjects"))
                .containsExactly("deleted [photos]");
        assertThat(executed).containsExactly("stop web --dry-run");
    }

    @Test
    void runsOnlyTheConfirmedPlan() throws InterruptedException {
        String line = "stack rollback shop --data";
        Map<String, ?> confirmed =
                Map.of("Commands", commands(line), "Fingerprint", preview(line).text("Fingerprint"));
        script = (_, user, _) -> {
            user.events().accept(new CommandPlan.Lifecycle("stop", List.of("another")));
            return 0;
        };
        assertThat(send("run", confirmed).list("Errors").getFirst().text("Reason"))
                .isEqualTo("plan_changed");
        assertThat(executed).doesNotContain(line);

        script = (arguments, user, transcript) -> {
            transcript.println("The same plan in other words");
            return ScriptedInterpreter.ECHO.run(arguments, user, transcript);
        };
        assertThat(errors(send("run", confirmed))).isEmpty();
        assertThat(executed).endsWith(line);
    }

    @Test
    void confirmsOnlyTheGrantsThatWereShown() throws InterruptedException {
        List<String> answers = new ArrayList<>();
        for (String grant : List.of("volume photos", "a writable mount of /")) {
            script = (arguments, user, _) -> {
                boolean dryRun = arguments.contains("--dry-run");
                // The note stands for a measurement.
                ProtectionDetails details = new ProtectionDetails(
                        "project:shop",
                        true,
                        List.of(),
                        List.of(),
                        List.of(),
                        List.of(),
                        List.of(),
                        false,
                        List.of("request " + executed.size()),
                        List.of(dryRun ? "volume photos" : grant));
                user.events().accept(new CommandPlan.Protection(details, List.of(), List.of()));
                return dryRun || user.confirms().getAsBoolean() ? 0 : 1;
            };
            answers.add(String.join("", errors(run(List.of(), "app protect shop"))));
        }
        assertThat(answers).containsExactly("", "nothing was done, because the plan has changed");
    }

    @Test
    void stopsAtTheFirstFailure() throws InterruptedException {
        script = (_, user, transcript) -> {
            transcript.println("skep: a line that only looks like an error");
            user.events().accept(CommandFailure.of("it is the last manager"));
            return 1;
        };
        assertThat(errors(run(List.of(), "node demote oak", "node rm oak"))).containsExactly("it is the last manager");
        assertThat(executed).containsExactly("node demote oak");
    }

    @Test
    void widensAccessOnlyAsAccepted() throws InterruptedException {
        script = (_, user, _) -> {
            try {
                return user.consent().accepts(List.of("wiki is public")) ? 0 : 1;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
        assertThat(run(List.of("blog is public"), "proxy up").strings("Widenings"))
                .containsExactly("wiki is public");
        assertThat(errors(run(List.of("wiki is public"), "proxy up"))).isEmpty();
    }

    @Test
    void limitsConcurrentCommands() throws InterruptedException {
        Semaphore started = new Semaphore(0);
        Semaphore mayEnd = new Semaphore(0);
        script = (_, _, _) -> {
            started.release();
            mayEnd.acquireUninterruptibly();
            return 0;
        };
        try (ExecutorService browsers = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < CommandRequests.CONCURRENT_MAX; i++) {
                var _ = browsers.submit(() -> preview("stop web"));
            }
            started.acquire(CommandRequests.CONCURRENT_MAX);
            List<String> errors = errors(preview("proxy up"));
            mayEnd.release(CommandRequests.CONCURRENT_MAX);
            assertThat(errors).singleElement().asString().contains("already running");
        }
        assertThat(errors(preview("proxy up"))).isEmpty();
    }

    @Test
    void sendsOnlyTheChangesOfProgress() throws InterruptedException {
        script = (_, user, _) -> {
            for (String detail : List.of("0/1 running", "0/1 running", "1/1 running")) {
                user.events().accept(new Step("web", Step.State.WORKING, detail));
                user.events().accept(new Step("db", Step.State.DONE, "1/1 running"));
            }
            return 0;
        };
        var _ = run(List.of(), "proxy up");
        assertThat(events)
                .map(JsonView::new)
                .filteredOn(event -> event.text("Type").equals("Step"))
                .map(step -> step.text("Subject") + " " + step.text("Detail"))
                .containsExactly("web 0/1 running", "db 1/1 running", "web 1/1 running");
    }

    /** The page would fail on a command, plan or loss that it has no words for. */
    @Test
    void thePageWordsEverything() throws IOException {
        for (OfferedCommand command : OfferedCommand.values()) {
            if (!command.hasDryRun() || command.options().contains("--cancel")) {
                assertThat(page("ui/requests.js").split("const DESCRIPTIONS", 2)[1])
                        .contains("\n  '" + String.join(" ", command.words()) + "': ");
            }
        }
        for (Class<?> plan : CommandPlan.class.getPermittedSubclasses()) {
            assertThat(page("ui/plans.js")).contains("\n  " + plan.getSimpleName() + ": ");
        }
        for (DataLoss.Kind kind : DataLoss.Kind.values()) {
            assertThat(page("ui/losses.js")).contains("\n  " + JsonEnums.name(kind) + ": ");
        }
    }

    private static String page(String file) throws IOException {
        try (InputStream in = CommandRequests.class.getResourceAsStream("/io/skep/dashboard/page/" + file)) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8);
        }
    }

    private static List<String> errors(JsonView result) {
        return result.list("Errors").stream()
                .map(error -> error.text("Message"))
                .toList();
    }

    private static List<List<String>> commands(String... lines) {
        return Stream.of(lines).map(line -> List.of(line.split(" ", -1))).toList();
    }

    private JsonView preview(String... lines) throws InterruptedException {
        return send("preview", Map.of("Commands", commands(lines)));
    }

    private JsonView run(List<String> widenings, String... lines) throws InterruptedException {
        return send(
                "run",
                Map.of(
                        "Commands",
                        commands(lines),
                        "Fingerprint",
                        preview(lines).text("Fingerprint"),
                        "Widenings",
                        widenings));
    }

    private JsonView send(String operation, Map<String, ?> request) throws InterruptedException {
        List<Map<String, ?>> received = new CopyOnWriteArrayList<>();
        requests.handle(
                operation,
                JsonText.compact(request).getBytes(UTF_8),
                () -> {
                    throw new IOException("no daemon");
                },
                received::add);
        events.addAll(received);
        return new JsonView(received.getLast());
    }
}
