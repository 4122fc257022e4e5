package io.skep.raft;

import io.skep.raft.RaftStorageException.Reason;
import io.skep.raft.WriteAheadLog.Loaded;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftLogStart;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftSnapshotMeta;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Opens a manager's Raft directory for each start mode: bootstrap, join, restart and force-new-cluster. */
final class RaftStorage {
    private static final SecureRandom RANDOM = new SecureRandom();

    private RaftStorage() {}

    /**
     * The recovered contents of a Raft directory.
     *
     * @param snapshot metadata of the latest snapshot, or the default instance
     * @param notes descriptions of repairs
     */
    record Opened(
            RaftDisk disk,
            WriteAheadLog logFiles,
            SnapshotFiles snapshots,
            RaftHardState hardState,
            RaftLog log,
            RaftSnapshotMeta snapshot,
            List<String> notes) {}

    /** Creates a log with this manager as the only voter. */
    static Opened bootstrap(RaftDisk disk, RaftSettings settings) throws IOException {
        if (WriteAheadLog.exists(disk)) {
            Opened opened = load(disk, settings, false);
            if (opened.log().lastIndex() > 0) {
                opened.logFiles().close();
                throw new RaftStorageException(
                        Reason.UNEXPECTED,
                        disk.describe("") + " already contains the Raft log of a cluster: restart with it, or leave"
                                + " that swarm first");
            }
            // An earlier bootstrap was interrupted before it wrote its first entry.
            return becomeOnlyVoter(opened, settings);
        }
        create(disk, settings).close();
        return becomeOnlyVoter(load(disk, settings, false), settings);
    }

    /** Opens the existing log, or creates an empty one for a non-voter. */
    static Opened join(RaftDisk disk, RaftSettings settings) throws IOException {
        if (!WriteAheadLog.exists(disk)) {
            create(disk, settings).close();
        }
        return load(disk, settings, false);
    }

    static Opened open(RaftDisk disk, RaftSettings settings) throws IOException {
        requirePresent(disk);
        return load(disk, settings, false);
    }

    /** Opens the existing log as its only member, under a new group ID that former members do not know. */
    static Opened forceNewCluster(RaftDisk disk, RaftSettings settings) throws IOException {
        requirePresent(disk);
        return becomeOnlyVoter(load(disk, settings, true), settings);
    }

    private static WriteAheadLog create(RaftDisk disk, RaftSettings settings) throws IOException {
        return WriteAheadLog.create(
                disk,
                settings.keys(),
                settings.limits().segmentBytes(),
                RaftHardState.newBuilder().setIncarnation(nonZero()).build());
    }

    private static void requirePresent(RaftDisk disk) throws IOException {
        if (!WriteAheadLog.exists(disk)) {
            throw new RaftStorageException(
                    Reason.UNEXPECTED,
                    disk.describe("") + " contains no Raft log: create a cluster (skep swarm init), or join one");
        }
    }

    private static Opened becomeOnlyVoter(Opened opened, RaftSettings settings) throws IOException {
        RaftHardState before = opened.hardState();
        RaftHardState hardState = before.toBuilder()
                .setTerm(before.getTerm() + 1)
                .setVote(settings.selfId())
                .setGroup(nonZero())
                .build();
        RaftConfiguration membership = RaftConfiguration.EMPTY.with(RaftMember.newBuilder()
                .setNodeId(settings.selfId())
                .setAddress(settings.address())
                .setVoter(true)
                .setIncarnation(hardState.getIncarnation())
                .build());
        RaftEntry entry = RaftEntry.newBuilder()
                .setIndex(opened.log().lastIndex() + 1)
                .setTerm(hardState.getTerm())
                .setType(RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP)
                .setData(membership.toWire().toByteString())
                .build();
        opened.logFiles().write(hardState, List.of(entry));
        opened.logFiles().sync();
        opened.log().append(entry);
        return new Opened(
                opened.disk(),
                opened.logFiles(),
                opened.snapshots(),
                hardState,
                opened.log(),
                opened.snapshot(),
                opened.notes());
    }

    private static Opened load(RaftDisk disk, RaftSettings settings, boolean lenient) throws IOException {
        SnapshotFiles snapshots = new SnapshotFiles(disk, settings.keys());
        snapshots.deleteTemporaryFiles();
        long newest = snapshots.newest();
        RaftSnapshotMeta snapshot = newest == 0 ? RaftSnapshotMeta.getDefaultInstance() : snapshots.check(newest);
        WriteAheadLog.Opened opened =
                WriteAheadLog.open(disk, settings.keys(), settings.limits().segmentBytes(), lenient);
        WriteAheadLog logFiles = opened.files();
        try {
            Loaded loaded = opened.loaded();
            List<String> notes = new ArrayList<>(loaded.notes());
            if (loaded.start().getIndex() > newest) {
                throw EncryptedFrameFile.corrupt(
                        disk.describe(""),
                        0,
                        "the log starts after index " + loaded.start().getIndex()
                                + ", and no snapshot covers the earlier entries");
            }
            RaftLogStart start = loaded.start();
            List<RaftEntry> entries = loaded.entries();
            if (newest > 0 && !contains(loaded, snapshot)) {
                // A leader's snapshot was installed, but the log was not yet reset to follow it.
                start = RaftLogStart.newBuilder()
                        .setIndex(snapshot.getIndex())
                        .setTerm(snapshot.getTerm())
                        .build();
                entries = List.of();
                logFiles.reset(start);
                notes.add("reset the log to continue after the installed snapshot at index " + newest);
            }
            snapshots.retain(Set.of(newest));
            RaftLog log = new RaftLog(start, entries, newest, RaftConfiguration.of(snapshot.getMembership()));
            return new Opened(disk, logFiles, snapshots, loaded.hardState(), log, snapshot, notes);
        } catch (IOException | RuntimeException e) {
            logFiles.close();
            throw e;
        }
    }

    private static boolean contains(Loaded loaded, RaftSnapshotMeta snapshot) {
        long place = snapshot.getIndex() - loaded.start().getIndex() - 1;
        if (place < 0) {
            return loaded.start().getTerm() == snapshot.getTerm();
        }
        return place < loaded.entries().size()
                && loaded.entries().get((int) place).getTerm() == snapshot.getTerm();
    }

    private static long nonZero() {
        long drawn;
        do {
            drawn = RANDOM.nextLong();
        } while (drawn == 0);
        return drawn;
    }
}
