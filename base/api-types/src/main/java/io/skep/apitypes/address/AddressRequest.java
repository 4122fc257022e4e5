package io.skep.apitypes.address;

/**
 * A new floating address.
 *
 * @param address an unused IPv4 address, such as {@code 192.168.1.250}
 */
public record AddressRequest(String address) {}
