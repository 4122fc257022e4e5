package io.skep.e2e.storage;

import static io.skep.e2e.storage.DataCampaign.log;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.storage.ProjectRound.Form;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Takes a protected project through the loss of either of its two machines, and judges by its clients. {@code bin/trial
 * data-faults --projects} runs it.
 */
final class ProjectCampaign {
    private ProjectCampaign() {}

    /** Usage: {@code ProjectCampaign SECONDS SEED DIRECTORY [ROUND...]}. Exits with 1 if a round has failed. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        Instant end = Instant.now().plusSeconds(Long.parseLong(arguments[0]));
        Stream<String> texts = arguments.length > 3
                ? Stream.of(arguments).skip(3)
                : LongStream.iterate(Long.parseLong(arguments[1]), seed -> seed + 1)
                        .mapToObj(Long::toString);
        Iterator<ProjectRound> rounds = texts.map(ProjectRound::parse).iterator();
        List<ProjectRound> failed = new ArrayList<>();
        int played = 0;
        ProjectPair pair = null;
        boolean passed = true;
        try {
            for (; rounds.hasNext() && Instant.now().isBefore(end); played++) {
                ProjectRound round = rounds.next();
                log("round " + round);
                // A failed round leaves its cluster in an unknown state.
                if (pair == null || pair.hasWitness() != (round.form() == Form.WITNESS) || !passed) {
                    if (pair != null) {
                        pair.close();
                    }
                    pair = new ProjectPair(round.form() == Form.WITNESS);
                }
                passed = passes(pair, round, Path.of(arguments[2], Long.toString(round.seed())));
                if (!passed) {
                    failed.add(round);
                }
            }
        } finally {
            if (pair != null) {
                pair.close();
            }
        }
        log(played + " rounds, " + failed.size() + " failed " + failed + "; their logs are in " + arguments[2]);
        System.exit(failed.isEmpty() ? 0 : 1);
    }

    private static boolean passes(ProjectPair pair, ProjectRound round, Path logs)
            throws IOException, InterruptedException {
        try {
            pair.prepare(round);
            try (ProjectTrial trial = new ProjectTrial(pair, round)) {
                trial.run();
            }
            return true;
        } catch (AssertionError | IOException | RuntimeException e) {
            log("FOUND in " + round + ":");
            e.printStackTrace(System.out);
            for (LabHost host : pair.machines.lab.hosts()) {
                Path directory = Files.createDirectories(logs);
                Files.copy(host.log(), directory.resolve(host.name() + ".log"), StandardCopyOption.REPLACE_EXISTING);
                Files.writeString(
                        directory.resolve(host.name() + ".status"),
                        pair.machines
                                .attempt(host, "timeout 20 skep status --all")
                                .out());
            }
            return false;
        }
    }
}
