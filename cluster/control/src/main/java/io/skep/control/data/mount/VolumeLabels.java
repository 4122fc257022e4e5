package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.common.volume.VolumeWriters;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Validates the label {@link SkepLabel#VOLUME} and the {@link MountLabels} in a service spec. */
public final class VolumeLabels {
    private static final Pattern SIZE = Pattern.compile("([0-9]{1,9}(?:\\.[0-9]{1,3})?) ?([mgt])(?:i?b)?");

    private VolumeLabels() {}

    /**
     * Checks the labels of all mounts.
     *
     * @throws CommandException if a value is unknown, or the volume cannot be pinned
     */
    public static void check(ServiceSpec spec) {
        checkValue(spec, SkepLabel.VOLUMES.key(), MountLabels.KEEP);
        checkValue(spec, SkepLabel.BINDS.key(), MountLabels.LOCATE);
        for (Mount mount : spec.getTask().getContainer().getMountsList()) {
            String writers =
                    mount.getVolumeOptions().getLabelsOrDefault(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.ONE);
            if (!writers.equals(VolumeWriters.ONE) && !writers.equals(VolumeWriters.MANY)) {
                throw invalid(
                        mount,
                        "invalid value \"" + writers + "\" for label " + SkepLabel.VOLUME_WRITERS.key()
                                + ": use one or many");
            }
            String size = mount.getVolumeOptions().getLabelsMap().get(SkepLabel.VOLUME_SIZE.key());
            if (size != null && sizeBytes(size) == 0) {
                throw invalid(
                        mount,
                        "invalid value \"" + size + "\" for label " + SkepLabel.VOLUME_SIZE.key()
                                + ": use a size from 128M to 64T, such as 20G");
            }
            if (!mount.getVolumeOptions().containsLabels(SkepLabel.VOLUME.key())) {
                continue;
            }
            String value = VolumeKinds.label(mount);
            switch (value) {
                case VolumeKinds.EPHEMERAL -> {}
                case VolumeKinds.PINNED, VolumeKinds.REPLICATED -> checkPinnable(spec, mount);
                case SharedVolumeTerms.SHARED -> checkShareable(spec, mount);
                default ->
                    throw invalid(
                            mount,
                            "invalid value \"" + value + "\" for label " + SkepLabel.VOLUME.key()
                                    + ": use pinned, replicated, shared or ephemeral");
            }
        }
    }

    /** Returns the value of {@link SkepLabel#VOLUME_SIZE}, or 0 if it is invalid. */
    public static long sizeBytes(String value) {
        Matcher size = SIZE.matcher(value.strip().toLowerCase(Locale.ROOT));
        if (!size.matches()) {
            return 0;
        }
        long mebibytes =
                (long) Math.ceil(Math.scalb(Double.parseDouble(size.group(1)), 10 * "mgt".indexOf(size.group(2))));
        return mebibytes < 128 || mebibytes > 64L << 20 ? 0 : mebibytes << 20;
    }

    private static void checkValue(ServiceSpec spec, String label, String only) {
        String value = spec.getAnnotations().getLabelsOrDefault(label, only);
        if (!value.equals(only)) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "invalid value \"" + value + "\" for label " + label + ": use " + only + ", or remove the label");
        }
    }

    private static void checkPinnable(ServiceSpec spec, Mount mount) {
        if (mount.getType() != Mount.Type.VOLUME || mount.getSource().isEmpty()) {
            throw invalid(mount, "only a named volume can be pinned; set its source");
        }
        if (!MountData.isLocalVolume(mount)) {
            throw invalid(
                    mount,
                    "a volume with a driver or a device cannot be pinned, because Skep does not know where its data"
                            + " is; remove the label, and use a constraint if only one node can reach the data");
        }
        boolean global = spec.hasGlobal() || spec.hasGlobalJob();
        if (NamedMount.of(mount, "id", spec.getAnnotations(), global ? 0 : 1) == null) {
            throw invalid(
                    mount,
                    "a volume whose name differs by node or by task cannot be pinned; use a fixed name, or"
                            + " {{.Task.Slot}} in a replicated service");
        }
    }

    private static void checkShareable(ServiceSpec spec, Mount mount) {
        NamedMount named =
                NamedMount.of(mount, "id", spec.getAnnotations(), spec.hasGlobal() || spec.hasGlobalJob() ? 0 : 1);
        if (named == null || mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0) {
            throw invalid(
                    mount,
                    "a shared volume needs a name that is the same on all nodes and for all tasks of a slot, and takes"
                            + " no driver or driver options");
        }
        if (named.hasSeveralWriters(spec)) {
            throw invalid(
                    mount,
                    "a shared volume has one writer; use one replica, put {{.Task.Slot}} in its name, or mount it"
                            + " read-only");
        }
    }

    private static CommandException invalid(Mount mount, String reason) {
        return new CommandException(
                Code.INVALID_ARGUMENT, "invalid mount config for \"" + mount.getTarget() + "\": " + reason);
    }
}
