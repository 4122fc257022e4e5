package io.skep.e2e.storage;

import io.skep.e2e.lab.Dealer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The cluster and the faults of one round of {@link ProjectCampaign}. All follow from the round's seed. */
record ProjectRound(
        long seed,
        Form form,
        Victim victim,
        Fault fault,
        Moment moment,
        Answer answer,
        Sequel sequel,
        Repository repository,
        Backup backup) {
    /** Which machines are managers. */
    enum Form {
        HOME_MANAGES,
        STANDBY_MANAGES,
        BOTH_MANAGE,
        /** A third machine is the manager, and fails over unattended. */
        WITNESS
    }

    enum Victim {
        HOME,
        STANDBY
    }

    enum Fault {
        POWER,
        CUT
    }

    /** What is under way at the fault. */
    enum Moment {
        IDLE,
        PASS,
        UP,
        DOWN
    }

    /** What the owner does about a lost home. */
    enum Answer {
        TAKEOVER,
        WAIT
    }

    /** What the other machine does before the victim returns. */
    enum Sequel {
        STAYS,
        REBOOTS,
        /** It loses power, and returns only after the victim. */
        RETURNS_LAST
    }

    /** Which machines reach the backup repository. */
    enum Repository {
        NO_REPOSITORY,
        BOTH_REACH,
        HOME_REACHES
    }

    /** The last backup, compared with the last copy. */
    enum Backup {
        OLDER,
        NEWER,
        /** It is newer, and lacks the host path. */
        INCOMPLETE
    }

    /** Reads {@code SEED[,CHOICE...]}. A choice, such as {@code both-manage}, overrides that of the seed. */
    static ProjectRound parse(String text) {
        List<String> words = new ArrayList<>(List.of(text.split(",", 0)));
        Dealer dealer = new Dealer(Long.parseLong(words.removeFirst()), words);
        Form form = dealer.deal(Form.class, 3, 1, 2, 1);
        Victim victim = dealer.deal(Victim.class, 3, 1);
        int attended = form == Form.WITNESS ? 0 : 1;
        ProjectRound round = new ProjectRound(
                dealer.seed(),
                form,
                victim,
                dealer.deal(Fault.class, 3, 2),
                dealer.deal(Moment.class, 1, 2, 2, 1),
                victim == Victim.HOME ? dealer.deal(Answer.class, 3, attended) : dealer.deal(Answer.class, 0, 1),
                dealer.deal(Sequel.class, 3, 1, attended),
                form == Form.HOME_MANAGES
                        ? dealer.deal(Repository.class, 1, 2, 2)
                        : dealer.deal(Repository.class, 1, 0, 0),
                dealer.deal(Backup.class, 1, 2, 1));
        if (!words.isEmpty()) {
            throw new IllegalArgumentException(
                    "unknown or contradictory choices " + words + "; a round looks like " + round);
        }
        return round;
    }

    @Override
    public String toString() {
        return seed + ","
                + Stream.of(form, victim, fault, moment, answer, sequel, repository, backup)
                        .map(Dealer::word)
                        .collect(Collectors.joining(","));
    }
}
