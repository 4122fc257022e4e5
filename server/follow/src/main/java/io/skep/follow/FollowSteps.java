package io.skep.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.deployment.follow.GitUrl;
import io.skep.control.deployment.follow.HostedRepository;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.manager.ClusterAccess;
import io.skep.store.Consensus.Member;
import io.skep.wire.Command;
import io.skep.wire.FollowReport;
import io.skep.wire.FollowSettings;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.GitSource;
import io.skep.wire.UpdateFollowedStacks;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Performs polls and deployments, and stores their outcomes. Thread-safe. */
final class FollowSteps implements FollowScheduler.Steps {
    private static final Logger LOG = LoggerFactory.getLogger(FollowSteps.class);
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration CHECKOUT_TIMEOUT = Duration.ofMinutes(10);
    private static final Duration RETRY_STEP = Duration.ofSeconds(3);

    /** Also ends a deployment that brings down each leader. */
    private static final int ATTEMPTS_MAX = 15;

    private final ClusterAccess cluster;
    private final Path checkouts;
    private final Path runtime;
    private final FollowRunner.ApiSockets sockets;

    FollowSteps(ClusterAccess cluster, Path checkouts, Path runtime, FollowRunner.ApiSockets sockets) {
        this.cluster = cluster;
        this.checkouts = checkouts;
        this.runtime = runtime;
        this.sockets = sockets;
    }

    @Override
    public void poll(GitSource source, List<FollowedStack> stacks) throws InterruptedException {
        String head = "";
        String error = "";
        try (GitClient git = open(source, POLL_TIMEOUT)) {
            head = git.head();
        } catch (IOException e) {
            error = String.valueOf(e.getMessage());
        }
        for (FollowedStack stack : stacks) {
            FollowReport report = FollowedStacks.polled(stack, head, error);
            if (report != null) {
                var _ = report(stack, report);
            }
        }
    }

    @Override
    public void deploy(FollowedStack stack, GitDeployment deployment) throws InterruptedException {
        FollowReport.Builder report = FollowReport.newBuilder().setRevision(stack.getRevision());
        try (ScratchDirectory directory = ScratchDirectory.in(checkouts)) {
            if (deployment.getAttempts() >= ATTEMPTS_MAX) {
                throw new RejectedCommitException(
                        "the deployment was interrupted " + ATTEMPTS_MAX + " times; check the managers' logs");
            }
            CommitCheckout checkout;
            Map<String, Object> baseline;
            try (GitClient git = open(stack.getSettings().getSource(), CHECKOUT_TIMEOUT)) {
                checkout = new CommitCheckout(git, directory.path(), CommitCheckout.Limits.DEFAULT);
                report.setStarted(checkout.checkOut(deployment.getCommit()));
                baseline = baseline(stack, git, directory.path().resolve("baseline"));
            }
            OptionalLong revision = report(stack, report.build());
            if (revision.isEmpty()) {
                return;
            }
            report.setRevision(revision.getAsLong());
            DeployerProcess.Outcome outcome = run(stack, deployment, checkout.files(), baseline);
            int attempts = deployment.getAttempts() + 1;
            if (outcome.temporary() && attempts < ATTEMPTS_MAX) {
                LOG.info(
                        "git: retrying the deployment of stack {}: {}",
                        stack.getId(),
                        outcome.result().getError());
                Thread.sleep(RETRY_STEP.multipliedBy(attempts));
                return;
            }
            report.setFinished(outcome.result());
        } catch (RejectedCommitException | InvalidPathException e) {
            report.setFinished(FollowReport.Finished.newBuilder().setError(String.valueOf(e.getMessage())));
        } catch (IOException e) {
            if (report.hasFinished()) {
                LOG.warn("git: failed to delete the checkout of stack {}: {}", stack.getId(), e.getMessage());
            } else {
                report.setFetchError(String.valueOf(e.getMessage()));
            }
        }
        if (report(stack, report.build()).isPresent() && report.hasFinished()) {
            LOG.info(
                    "git: {} commit {} of stack {}",
                    report.getFinished().getError().isEmpty() ? "deployed" : "failed to deploy",
                    FollowedStacks.abbreviate(deployment.getCommit()),
                    stack.getId());
        }
    }

    /**
     * Describes the files that the commit has to differ from. For a deployment of an earlier release, it fetches them.
     */
    private static Map<String, Object> baseline(FollowedStack stack, GitClient git, Path directory)
            throws InterruptedException {
        GitDeployment baseline = FollowedStacks.baseline(stack);
        if (baseline == null) {
            return Map.of();
        }
        if (baseline.getDigestsCount() > 0) {
            return Map.of("Digests", List.copyOf(baseline.getDigestsList()));
        }
        try {
            CommitCheckout checkout =
                    new CommitCheckout(git, Files.createDirectory(directory), CommitCheckout.Limits.DEFAULT);
            var _ = checkout.checkOut(baseline.getCommit());
            return Map.of("Checkout", checkout.files().toString());
        } catch (IOException | InvalidPathException e) {
            LOG.info("git: failed to fetch the previous commit of stack {}: {}", stack.getId(), e.getMessage());
            return Map.of();
        }
    }

    private GitClient open(GitSource source, Duration timeout) throws IOException {
        String leaderId = cluster.members().stream()
                .filter(Member::leader)
                .map(Member::nodeId)
                .findFirst()
                .orElse("");
        HostedRepository hosted = HostedRepository.find(cluster.localState(), GitUrl.parse(source.getUrl()), leaderId);
        return GitClient.open(source, hosted, runtime, timeout);
    }

    private DeployerProcess.Outcome run(
            FollowedStack stack, GitDeployment deployment, Path files, Map<String, Object> baseline)
            throws IOException, InterruptedException {
        FollowSettings settings = stack.getSettings();
        try (ScratchDirectory directory = ScratchDirectory.in(runtime)) {
            Path socket = directory.path().resolve("api");
            try (Closeable _ = sockets.listen(socket, FollowedStacks.owner(stack))) {
                return new DeployerProcess()
                        .run(Map.ofEntries(
                                Map.entry("ID", FollowedStacks.updateKey(deployment)),
                                Map.entry("Socket", socket.toString()),
                                Map.entry("Stack", stack.getId()),
                                Map.entry("Commit", deployment.getCommit()),
                                Map.entry("Checkout", files.toString()),
                                Map.entry("Baseline", baseline),
                                Map.entry("RetryCause", deployment.getRetryCause()),
                                Map.entry("Path", settings.getPath()),
                                Map.entry("ComposeFiles", List.copyOf(settings.getComposeFilesList())),
                                Map.entry("Safe", !settings.getNoSafe()),
                                Map.entry("Accepted", deployment.getCommit().equals(stack.getAcceptedCommit())),
                                Map.entry("TimeoutSeconds", settings.getTimeoutSeconds()),
                                Map.entry(
                                        "EnvFile",
                                        Base64.getEncoder()
                                                .encodeToString(
                                                        settings.getEnvFile().getBytes(UTF_8))),
                                Map.entry("Logins", settings.getRegistryLoginsMap()),
                                Map.entry(
                                        "AgeKey",
                                        Lookups.requireCluster(cluster.localState())
                                                .getAgeIdentity())));
            }
        }
    }

    /** Returns the new revision, or nothing if the step is obsolete. */
    private OptionalLong report(FollowedStack stack, FollowReport report) throws InterruptedException {
        // An interrupt also makes file operations fail, which says nothing about the repository.
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        try {
            return OptionalLong.of(Long.parseLong(cluster.execute(Command.newBuilder()
                            .setRequestId(UUID.randomUUID().toString())
                            .setUpdateFollowedStacks(UpdateFollowedStacks.newBuilder()
                                    .setStack(stack.getId())
                                    .setReport(report))
                            .build())
                    .getId()));
        } catch (CommandException e) {
            if (e.code() != Code.ABORTED) {
                throw e;
            }
            return OptionalLong.empty();
        }
    }
}
