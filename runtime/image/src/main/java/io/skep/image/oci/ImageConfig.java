package io.skep.image.oci;

import io.skep.engine.record.Config;
import io.skep.engine.record.HealthConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * An OCI image configuration, with Docker's extensions.
 *
 * @param created the timestamp as written; empty if unknown
 * @param diffIds the digests of the uncompressed layers, from the bottom up
 */
public record ImageConfig(
        OciPlatform platform,
        String created,
        String author,
        String comment,
        String dockerVersion,
        Config config,
        List<String> diffIds,
        List<History> history) {
    public static final int BYTES_MAX = 8 << 20;

    /**
     * An entry of the image history.
     *
     * @param empty whether the entry has no layer
     */
    public record History(String created, String createdBy, String author, String comment, boolean empty) {}

    public ImageConfig {
        diffIds = List.copyOf(diffIds);
        history = List.copyOf(history);
    }

    public static ImageConfig parse(byte[] text) throws IOException {
        OciJson json = OciJson.parse(text);
        OciJson root = json.object("rootfs");
        if (root.has("type") && !root.string("type").equals("layers")) {
            throw new IOException("unsupported rootfs type \"" + root.string("type") + "\" in image configuration");
        }
        List<String> diffIds = root.strings("diff_ids");
        for (String diffId : diffIds) {
            if (!Reference.isDigest(diffId)) {
                throw new IOException("invalid layer diff ID \"" + diffId + "\": expected a sha256 digest");
            }
        }
        List<History> history = new ArrayList<>();
        for (OciJson step : json.objects("history")) {
            history.add(new History(
                    step.string("created"),
                    step.string("created_by"),
                    step.string("author"),
                    step.string("comment"),
                    step.flag("empty_layer")));
        }
        return new ImageConfig(
                OciPlatform.of(json),
                json.string("created"),
                json.string("author"),
                json.string("comment"),
                json.string("docker_version"),
                config(json.object("config")),
                diffIds,
                history);
    }

    private static Config config(OciJson json) throws IOException {
        Config.Builder config = Config.newBuilder()
                .setHostname(json.string("Hostname"))
                .setDomainname(json.string("Domainname"))
                .setUser(json.string("User"))
                .setAttachStdin(json.flag("AttachStdin"))
                .setAttachStdout(json.flag("AttachStdout"))
                .setAttachStderr(json.flag("AttachStderr"))
                .addAllExposedPorts(json.keys("ExposedPorts"))
                .setTty(json.flag("Tty"))
                .setOpenStdin(json.flag("OpenStdin"))
                .setStdinOnce(json.flag("StdinOnce"))
                .addAllEnv(json.strings("Env"))
                .addAllCmd(json.strings("Cmd"))
                .setArgsEscaped(json.flag("ArgsEscaped"))
                .setImage(json.string("Image"))
                .addAllVolumes(json.keys("Volumes"))
                .setWorkingDir(json.string("WorkingDir"))
                .addAllEntrypoint(json.strings("Entrypoint"))
                .setNetworkDisabled(json.flag("NetworkDisabled"))
                .setMacAddress(json.string("MacAddress"))
                .addAllOnBuild(json.strings("OnBuild"))
                .putAllLabels(json.map("Labels"))
                .setStopSignal(json.string("StopSignal"))
                .addAllShell(json.strings("Shell"));
        if (json.has("StopTimeout")) {
            config.setStopTimeout(Math.toIntExact(Math.clamp(json.number("StopTimeout"), -1L, Integer.MAX_VALUE)));
        }
        if (json.has("Healthcheck")) {
            OciJson check = json.object("Healthcheck");
            config.setHealthcheck(HealthConfig.newBuilder()
                    .addAllTest(check.strings("Test"))
                    .setInterval(check.number("Interval"))
                    .setTimeout(check.number("Timeout"))
                    .setStartPeriod(check.number("StartPeriod"))
                    .setStartInterval(check.number("StartInterval"))
                    .setRetries(Math.toIntExact(Math.clamp(check.number("Retries"), 0L, Integer.MAX_VALUE))));
        }
        return config.build();
    }
}
