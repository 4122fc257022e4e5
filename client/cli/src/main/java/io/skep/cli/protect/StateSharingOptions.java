package io.skep.cli.protect;

import com.google.protobuf.ByteString;
import io.skep.apitypes.backup.StateSharing;
import io.skep.apitypes.backup.TakeoverRoutes;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.SecretInput;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.dashboard.report.CommandEvent;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code skep app protect} that let a worker take over from the only manager. */
final class StateSharingOptions {
    /** That of restic's key file. It takes 32 MiB, which the client has on a small board too. */
    private static final int WORK_FACTOR = 15;

    @Option(
            names = "--share-state",
            description = "Give the app's nodes an encrypted copy of the cluster state, with all secrets,"
                    + " so that skep recover can make a worker the manager")
    private boolean share;

    @Option(names = "--no-share-state", description = "Delete those copies on all workers")
    private boolean unshare;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "Read the password for --share-state from this file (default: $"
                    + SecretInput.PASSPHRASE_VARIABLE + ", or prompt)")
    private @Nullable Path passwordFile;

    private @Nullable String password;

    /** Gets the password, before anything has changed. */
    void prepare(CommandContext terminal) throws IOException {
        if (share && unshare) {
            throw new IOException("--share-state and --no-share-state exclude each other");
        } else if (!share && passwordFile != null) {
            throw new IOException("--password-file needs --share-state");
        } else if (share) {
            String given = SecretInput.passphrase(passwordFile, terminal);
            password = (given == null ? prompt(terminal) : given).strip();
            if (password.isEmpty()) {
                throw new IOException("the password for --share-state is empty");
            }
        }
    }

    private static String prompt(CommandContext terminal) throws IOException {
        try {
            return SecretInput.newPassword(terminal, "Password for a takeover");
        } catch (CredentialException e) {
            throw new IOException(
                    "--share-state needs a password; use --password-file FILE, set " + SecretInput.PASSPHRASE_VARIABLE
                            + ", or run this in a terminal",
                    e);
        }
    }

    void apply(CommandContext terminal, ApiClient api, ProtectionDetails protection) throws IOException {
        if (unshare) {
            var _ = api.call(TakeoverRoutes.STOP_SHARING.at());
            terminal.out().println("No worker keeps the cluster state.");
        } else if (password != null) {
            share(terminal, api, protection, password);
        } else if (protection.enabled() && protection.needsQuorumNode()) {
            advise(terminal, api, protection);
        }
    }

    /** The app's own node gets the key too, because the two may change their roles. */
    private static void share(CommandContext terminal, ApiClient api, ProtectionDetails protection, String password)
            throws IOException {
        List<String> nodes = protection.data().stream()
                .filter(item -> !item.standby().isEmpty())
                .flatMap(item -> Stream.of(item.node(), item.standby()))
                .distinct()
                .sorted()
                .toList();
        if (nodes.isEmpty()) {
            throw new IOException(StackLabels.title(protection.stack())
                    + " has no standby to share the cluster state with; repeat this command when it has one");
        }
        AgePrivateKey key = AgePrivateKey.generate();
        byte[] locked = AgeFile.encrypt(
                key.fileText().getBytes(StandardCharsets.US_ASCII), List.of(new AgePassphrase(password, WORK_FACTOR)));
        var _ = api.call(TakeoverRoutes.SHARE
                .at()
                .withBody(new StateSharing.Request(nodes, key.publicKey().text(), ByteString.copyFrom(locked))));
        terminal.out()
                .println(JsonFields.printable("\"skep recover\" can take over on " + String.join(" or ", nodes)
                        + ". Keep the password outside the cluster."));
    }

    private static void advise(CommandContext terminal, ApiClient api, ProtectionDetails protection)
            throws IOException {
        StateSharing sharing = api.call(TakeoverRoutes.SHARING.at());
        for (JsonView node : api.list("/nodes")) {
            String name = node.text("Description", "Hostname");
            if (node.text("Spec", "Role").equals("worker")
                    && !sharing.nodeIds().contains(node.text("ID"))
                    && protection.data().stream()
                            .anyMatch(item -> item.standby().equals(name))) {
                String advice = JsonFields.printable("To take over from a lost manager, worker " + name
                        + " needs the cluster state. Repeat this command with --share-state, or run"
                        + " \"skep backup run\" now if you have a backup repository.");
                terminal.report(new CommandEvent.Warning(advice));
                terminal.out().println(advice);
            }
        }
    }
}
