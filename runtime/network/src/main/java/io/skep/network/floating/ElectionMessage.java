package io.skep.network.floating;

/**
 * A message of the {@link AddressElection}.
 *
 * @param rank from 0 to {@link #RANK_MAX}; the lower one wins
 * @param macAddress the sender's, which decides between equal ranks
 */
public record ElectionMessage(MessageType type, int rank, String macAddress) {
    static final int RANK_MAX = 255;

    public enum MessageType {
        /** The sender asks whether any host has the address. */
        PROBE,
        /** The sender holds the address. Clients update their ARP caches. */
        ANNOUNCE,
        /** The sender has given up the address. */
        RELEASE,
        /** Ordinary ARP from a host that has the address: a holder, even a frozen one, or another device. */
        IN_USE
    }

    boolean outranks(int otherRank, String otherMacAddress) {
        return rank == otherRank ? macAddress.compareTo(otherMacAddress) < 0 : rank < otherRank;
    }
}
