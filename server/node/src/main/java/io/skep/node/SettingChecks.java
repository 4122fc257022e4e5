package io.skep.node;

import io.skep.wire.Cluster;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Predicate;

/** Tells whether a {@link ClusterSetting} is in effect on this node, by asking the parts that apply it. Thread-safe. */
public final class SettingChecks {
    /**
     * How far a node has got with a setting.
     *
     * @param finished whether waiting is pointless, because the setting is in effect or has failed
     * @param reason why the setting is not in effect; empty if it is
     */
    public record Progress(boolean finished, String reason) {
        public static final Progress IN_EFFECT = new Progress(true, "");
        public static final Progress NOT_APPLIED = pending("the node has not applied it yet");

        public static Progress of(boolean inEffect) {
            return inEffect ? IN_EFFECT : NOT_APPLIED;
        }

        public static Progress pending(String reason) {
            return new Progress(false, reason);
        }

        /** Returns the result of an attempt; an empty failure is a success. */
        public static Progress finished(String failure) {
            return new Progress(true, failure);
        }
    }

    private record Check(ClusterSetting setting, Function<Cluster, Progress> progress) {}

    private final List<Check> checks = new CopyOnWriteArrayList<>();
    private volatile Predicate<String> servesCertificates = _ -> true;
    private volatile Predicate<String> enforcesLogins = _ -> true;

    /** Adds the check of a part, which gets the {@linkplain ClusterSetting#extract wanted value}. */
    public void add(ClusterSetting setting, Function<Cluster, Progress> check) {
        checks.add(new Check(setting, check));
    }

    /** Sets the check of the proxy's certificates, which are not in the cluster object. It gets their digest. */
    public void setCertificateCheck(Predicate<String> check) {
        servesCertificates = check;
    }

    /** Sets the check of the sessions and tokens that the proxy admits. It gets their digest. */
    public void setLoginCheck(Predicate<String> check) {
        enforcesLogins = check;
    }

    public Progress loginProgress(String digest) {
        return enforcesLogins.test(digest)
                ? Progress.IN_EFFECT
                : Progress.pending("the node's proxy does not have the current logins yet");
    }

    public Progress certificateProgress(String digest) {
        return servesCertificates.test(digest)
                ? Progress.IN_EFFECT
                : Progress.pending("the node does not serve the current certificates yet");
    }

    /** Returns the progress of the first part in which the wanted value is not in effect. */
    public Progress progress(ClusterSetting setting, Cluster wanted) {
        return checks.stream()
                .filter(check -> check.setting() == setting)
                .map(check -> check.progress().apply(wanted))
                .filter(progress -> !progress.equals(Progress.IN_EFFECT))
                .findFirst()
                .orElse(Progress.IN_EFFECT);
    }
}
