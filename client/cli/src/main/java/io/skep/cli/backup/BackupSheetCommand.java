package io.skep.cli.backup;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.text.ControlCharacters;
import io.skep.common.text.ShellWords;
import io.skep.provision.recover.StateDownload;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Node;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep backup sheet}. */
@Command(
        name = "sheet",
        description = "Print a recovery sheet: all that skep recover needs after the loss of every machine.",
        footer = {"skep backup sheet", "skep backup sheet --secrets"},
        mixinStandardHelpOptions = true)
final class BackupSheetCommand implements Callable<Integer> {
    private static final String BLANK = "______________________________";

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = "--secrets",
            description = "Also print the repository's password and credentials, which open all data and secrets")
    private boolean secrets;

    BackupSheetCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        BackupOverview status = daemon.api().call(BackupRoutes.STATUS.at());
        if (status.location().isEmpty()) {
            throw new IOException("no backup repository is configured; see \"skep backup configure\"");
        }
        StateBackup current = StateDownload.current(daemon.api());
        List<BackupSettings> all = Stream.concat(
                        Stream.of(current.cluster().getBackups()),
                        current.cluster().getBackups().getOthersList().stream())
                .map(ClusterBackups::getSettings)
                .toList();
        say("Skep recovery sheet of " + current.createdAt().truncatedTo(ChronoUnit.SECONDS));
        say("Keep it away from the cluster's machines."
                + (secrets ? " Whoever has it can read all data and secrets." : ""));
        say("");
        say("Cluster:    " + current.cluster().getId());
        for (BackupSettings settings : all) {
            say("Repository: " + settings.getRepository().getLocation());
            say("Password:   " + (secrets ? settings.getPassword() : BLANK));
        }
        for (Node node : current.state().nodes().values()) {
            say("Node:       " + DisplayFormat.name(node) + ", "
                    + node.getRole().name().toLowerCase(Locale.ROOT) + ", "
                    + node.getDescription().getPlatform().getArchitecture() + ", "
                    + node.getStatus().getAddr());
        }

        say("");
        say("1. Set up a Linux machine of the same architecture, if you can with the lost one's name and address.");
        say("2. Install the Skep client, at least in the cluster's version. Mount the apps' disks where they were.");
        for (BackupSettings settings : all) {
            if (!settings.equals(all.getFirst())) {
                say("");
                say("Or, from " + settings.getRepository().getLocation() + ":");
            }
            printCommand(settings.getRepository(), current.cluster().getId());
        }
        say("");
        for (BackupOverview.App app : Objects.requireNonNullElse(status.apps(), List.<BackupOverview.App>of())) {
            say("App " + app.name() + (app.directory().isEmpty() ? "" : " in " + app.directory()));
            app.leftOut().forEach(part -> say("  its backup lacks " + part));
        }
        if (!secrets) {
            say("");
            say("Fill in the blanks, or print them with --secrets.");
        }
        return CommandLine.ExitCode.OK;
    }

    private void printCommand(BackupRepository repository, String clusterId) {
        Map<String, String> files = credentialFiles(repository);
        if (repository.getLocation().startsWith("/")) {
            say("   Also mount the repository's disk, so that it is at " + repository.getLocation() + ".");
        } else if (repository.getLocation().startsWith("sftp:")
                && repository.getSshPrivateKey().isEmpty()) {
            say("   Give root an ssh key that the SFTP server accepts, and its host key.");
        }
        say("3. " + (files.isEmpty() ? "Run" : "Save the files below, and run") + " this. It asks for the password.");
        say("");
        say("   skep recover --repository " + ShellWords.quote(repository.getLocation()) + " --cluster "
                + clusterId
                + files.keySet().stream().map(file -> " --" + file + " " + file).collect(Collectors.joining()));
        files.forEach((file, content) -> {
            say("");
            say("The file " + file + ":");
            (secrets || List.of("ssh-known-hosts", "repository-ca-cert").contains(file) ? content : BLANK)
                    .lines()
                    .forEach(this::say);
        });
    }

    /** Each file has the name of the option that takes it. */
    private static Map<String, String> credentialFiles(BackupRepository repository) {
        Map<String, String> files = new LinkedHashMap<>();
        if (!repository.getS3AccessKeyId().isEmpty()) {
            files.put(
                    "s3-credentials-file",
                    "AWS_ACCESS_KEY_ID=" + repository.getS3AccessKeyId() + "\nAWS_SECRET_ACCESS_KEY="
                            + repository.getS3SecretAccessKey()
                            + (repository.getS3Region().isEmpty()
                                    ? ""
                                    : "\nAWS_DEFAULT_REGION=" + repository.getS3Region()));
        }
        if (!repository.getRestUsername().isEmpty()) {
            files.put(
                    "rest-credentials-file",
                    "RESTIC_REST_USERNAME=" + repository.getRestUsername() + "\nRESTIC_REST_PASSWORD="
                            + repository.getRestPassword());
        }
        files.put("repository-ca-cert", repository.getCaCertificate());
        files.put("ssh-key", repository.getSshPrivateKey());
        files.put("ssh-known-hosts", repository.getSshKnownHosts());
        files.values().removeIf(String::isEmpty);
        return files;
    }

    private void say(String line) {
        terminal.out().println(ControlCharacters.escape(line));
    }
}
