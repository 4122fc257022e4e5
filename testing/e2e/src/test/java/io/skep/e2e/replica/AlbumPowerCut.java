package io.skep.e2e.replica;

import static io.skep.e2e.replica.AlbumCampaign.SETTLED;
import static io.skep.e2e.replica.GuestCampaign.log;
import static io.skep.e2e.replica.GuestCampaign.require;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.UmlLab;
import io.skep.e2e.replica.AlbumClient.Upload;
import io.skep.e2e.replica.AlbumRound.Loss;
import io.skep.e2e.replica.AlbumRound.Moment;
import io.skep.e2e.replica.AlbumRound.Protection;
import io.skep.e2e.replica.AlbumRound.Tie;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;

/** Records the preview of a node's loss, cuts its power, and requires that the prediction comes true. */
final class AlbumPowerCut {
    /** How long an app that is predicted to wait must stay down. A failover takes less. */
    private static final Duration OUTAGE = Duration.ofSeconds(50);

    private final ReplicaCluster cluster;
    private final UmlLab lab;
    private final AlbumRound round;
    private final AlbumStack stack;
    private final AlbumClient client;

    AlbumPowerCut(ReplicaCluster cluster, AlbumRound round, AlbumStack stack, AlbumClient client) {
        this.cluster = cluster;
        this.lab = cluster.lab;
        this.round = round;
        this.stack = stack;
        this.client = client;
    }

    void run() throws IOException, InterruptedException {
        var _ = client.awaitSentAfter(Instant.now());
        awaitIdle();
        stack.protect();
        awaitProtection();
        if (round.protection() == Protection.AUTO && round.tie() == Tie.FREE) {
            JsonView database = stack.replication("db");
            require(database.text("Method").equals("periodic"), "the method is not that of the uploads: " + database);
        }
        int victim = victim();
        stack.avoid(victim);
        awaitPromise(victim);
        long startedMillis = client.contents().number("startedMillis");
        List<String> copiedBefore = copiedFrom(victim);
        disturb();

        // A pass may end while the volumes are inspected.
        List<String> copied = round.moment() == Moment.MOVE ? copiedFrom(victim) : copiedBefore;
        JsonView preview = preview(victim);
        Instant pulled = Instant.now();
        lab.control("poweroff", victim);
        Instant cut = Instant.now();
        log("  cut the power of " + lab.name(victim) + "; predicted: " + outcome(preview) + " " + preview.fields());
        Instant stated =
                preview.has("LosesWritesSince") ? Instant.parse(preview.text("LosesWritesSince")) : Instant.MAX;
        Runnable checkData = () -> {
            AlbumLoss loss = loss();
            log("  " + loss);
            loss.requireWithin(copied, stated, cut);
        };
        boolean runs = observe(preview, pulled, cut, startedMillis);
        if (runs) {
            checkData.run();
        }

        lab.control("poweron", victim);
        Await.untilEquals("ready managers", SETTLED, 3L, cluster::readyManagers);
        awaitProtection();
        checkData.run();
        List<String> away = AlbumLoss.STORES.stream()
                .filter(store ->
                        !stack.replication(store).text("Periodic", "Home").isEmpty())
                .toList();
        require(
                !runs || round.moment() == Moment.MOVE || away.containsAll(copied),
                copied + " have failed over, but " + away + " are away from home");
        if (!away.isEmpty()) {
            failBack(away, victim);
            checkData.run();
        }
        requireKeptFiles(victim);
        cluster.requireNoSplitBrain();
    }

    private void awaitIdle() {
        Await.untilMatches(
                "all operations have ended",
                SETTLED,
                () -> stack.json("status"),
                status -> status.has("Apps") && !isBusy(status));
    }

    private void awaitProtection() {
        awaitIdle();
        List<String> expected = round.protection() == Protection.UNPROTECTED || round.tie() != Tie.FREE
                ? List.of("one-copy", "backup-only", "waits")
                : List.of(round.protection() == Protection.CONVERTED ? "survives" : "survives-with-loss");
        JsonView verdict = Await.untilMatches(
                "the verdict is one of " + expected,
                SETTLED,
                () -> app(stack.json("status")),
                app -> expected.contains(app.text("Verdict")));
        var _ = client.awaitSentAfter(Instant.now());
        log("  verdict: " + verdict.fields());
    }

    private static boolean isBusy(JsonView status) {
        return !status.list("Operations").isEmpty();
    }

    /** Without this, a preview that always says "waits" could pass. */
    private void awaitPromise(int victim) {
        Await.until(
                "the preview is what the owner has asked for",
                SETTLED,
                () -> {
                    JsonView preview = preview(victim);
                    return outcome(preview).equals(expectedOutcome(victim))
                            && (!outcome(preview).startsWith("returns") || preview.flag("Confirmed"));
                },
                () -> preview(victim) + " instead of " + expectedOutcome(victim));
    }

    private String expectedOutcome(int victim) {
        if (round.isTiedTo(victim)) {
            return "waits";
        } else if (victim != round.webGuest() && victim != round.databaseGuest()) {
            return "stays-up";
        }
        return round.loss() == Loss.ACCEPTED || copiedFrom(victim).isEmpty() ? "returns" : "returns-after-command";
    }

    private int victim() {
        return switch (round.victim()) {
            case WEB -> round.webGuest();
            case DATABASE -> round.databaseGuest();
            case STANDBY -> standby();
        };
    }

    /** Returns any other guest if the database has none. */
    private int standby() {
        int standby = cluster.number(stack.replication("db").text("Standby"));
        return standby == 0 ? round.databaseGuest() % 3 + 1 : standby;
    }

    /** Returns the stores on a guest that are copied periodically. */
    private List<String> copiedFrom(int guest) {
        return AlbumLoss.STORES.stream()
                .filter(store -> {
                    JsonView replication = stack.replication(store);
                    return replication.text("Method").equals("periodic")
                            && cluster.number(replication.text("Primary")) == guest;
                })
                .toList();
    }

    /** Begins the round's operation, and returns at a random moment of it. */
    private void disturb() throws IOException, InterruptedException {
        int delayMillisMax = switch (round.moment()) {
            case IDLE -> 10_000;
            case PASS -> {
                beginPass();
                yield 200;
            }
            case UPDATE, BAD_UPDATE -> {
                stack.beginSafeUpdate(round.moment() == Moment.UPDATE ? "2" : "bad");
                yield 20_000;
            }
            case BACKUP -> {
                stack.beginBackup();
                Await.untilMatches("the backup has begun", SETTLED, () -> stack.json("status"), AlbumPowerCut::isBusy);
                yield 3000;
            }
            case MOVE -> {
                var result = stack.skep("volume move --detach " + stack.data("db") + " --to " + lab.name(standby()));
                log("  " + (round.tie() == Tie.FREE ? result.expect() : (result.out() + result.err()).strip()));
                yield 3000;
            }
        };
        Thread.sleep(new SplittableRandom(round.seed()).nextInt(delayMillisMax));
        if (round.moment() != Moment.PASS) {
            log("  under way: "
                    + stack.json("status").list("Operations").stream()
                            .map(each -> each.text("Description"))
                            .toList());
        }
    }

    /** Returns while a video is on its way to the standby, if the uploads have one. */
    private void beginPass() {
        long before = sentBytes();
        client.uploadVideo();
        if (!round.isTiedTo(round.webGuest())) {
            Await.untilMatches(
                    "the video is being copied", SETTLED, this::sentBytes, sent -> sent > before + (2 << 20));
        }
    }

    private long sentBytes() {
        return Long.parseLong(lab.shell(round.webGuest(), "cat /sys/class/net/eth0/statistics/tx_bytes")
                .expect());
    }

    private JsonView preview(int victim) {
        return app(Await.untilMatches(
                        "the preview",
                        SETTLED,
                        () -> stack.json("node preview-loss " + lab.name(victim)),
                        json -> json.has("Nodes"))
                .list("Nodes")
                .getFirst());
    }

    private JsonView app(JsonView report) {
        return report.list("Apps").stream()
                .filter(app -> app.text("App").equals(stack.name))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    private static String outcome(JsonView preview) {
        return preview.has("Outcome") ? preview.text("Outcome") : "stays-up";
    }

    /** Requires the predicted outcome, and returns whether the app runs. */
    private boolean observe(JsonView preview, Instant pulled, Instant cut, long startedMillis)
            throws InterruptedException {
        switch (outcome(preview)) {
            case "stays-up" -> {
                awaitAnswer(pulled, cut, "the cut");
                // A lease that ran out would stop the app only later.
                Thread.sleep(Duration.between(Instant.now(), cut.plus(OUTAGE)));
                log("  TIME: the longest pause was %.1f s"
                        .formatted(client.longestPauseAfter(cut).toMillis() / 1e3));
                boolean restarts =
                        List.of(Moment.UPDATE, Moment.BAD_UPDATE, Moment.MOVE).contains(round.moment());
                require(
                        restarts || client.contents().number("startedMillis") == startedMillis,
                        "the app has restarted");
            }
            case "returns" -> awaitAnswer(pulled, cut, "the cut");
            case "returns-after-command" -> {
                requireOutage(cut);
                Instant typed = Instant.now();
                log("  "
                        + stack.skep(preview.text("Command").substring("skep ".length()) + " -y")
                                .expect());
                awaitAnswer(typed, typed, "the command");
            }
            case "waits" -> {
                requireOutage(cut);
                return false;
            }
            default -> throw new AssertionError("no album should have the outcome " + outcome(preview));
        }
        return true;
    }

    private void requireOutage(Instant cut) throws InterruptedException {
        Thread.sleep(OUTAGE);
        require(client.firstSentAfter(cut).isEmpty(), "the app has returned by itself: " + client.firstSentAfter(cut));
    }

    /** The event has happened between the two times. */
    private void awaitAnswer(Instant since, Instant done, String event) {
        Upload first = client.awaitSentAfter(done);
        long startMillis = client.contents().number("startedMillis") - since.toEpochMilli();
        log("  TIME: the app answered %.1f s after %s%s"
                .formatted(
                        Duration.between(since, first.acknowledged()).toMillis() / 1e3,
                        event,
                        startMillis < 0 ? "" : "; its own start began after %.1f s".formatted(startMillis / 1e3)));
        Await.untilMatches(
                "no request hangs on a connection to the lost node",
                SETTLED,
                () -> client.contents().list("pending"),
                pending -> pending.stream().allMatch(photo -> photo.number() > first.number()));
    }

    private AlbumLoss loss() {
        var _ = client.awaitSentAfter(Instant.now());
        return new AlbumLoss(client.uploads(), client.contents());
    }

    private void failBack(List<String> away, int home) {
        AlbumLoss before = loss();
        log("  " + stack.skep("app failback " + stack.name).expect());
        AlbumLoss after = loss();
        require(
                away.stream()
                        .allMatch(
                                store -> cluster.number(stack.replication(store).text("Primary")) == home),
                away + " are not all at home");
        require(
                AlbumLoss.STORES.stream().allMatch(store -> after.lost(store).equals(before.lost(store))),
                "the failback has changed the data: " + before + "; then " + after);
        if (away.contains("uploads")) {
            lab.shell(
                            home,
                            "ls " + stack.data("uploads") + "/"
                                    + after.acknowledged().getLast().number() + ".jpg")
                    .expect();
        }
    }

    /** The photos that a failover has lost must still be on their node, where Skep says. */
    private void requireKeptFiles(int victim) {
        List<Upload> lost = loss().lost("uploads");
        if (!lost.isEmpty()) {
            List<JsonView> named = stack.replication("uploads").list("Periodic", "Kept");
            JsonView kept = named.stream()
                    .filter(each ->
                            each.text("Node").equals(lab.name(victim)) && each.number("NewerFiles") >= lost.size())
                    .findFirst()
                    .orElseThrow(() -> new AssertionError(lost.size() + " newer files are not named in " + named));
            lab.shell(
                            victim,
                            "cd " + kept.text("Location") + "; ls "
                                    + lost.stream()
                                            .map(upload -> upload.number() + ".jpg")
                                            .collect(Collectors.joining(" ")))
                    .expect();
        }
    }
}
