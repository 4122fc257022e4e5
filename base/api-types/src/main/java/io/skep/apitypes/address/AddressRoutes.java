package io.skep.apitypes.address;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Floating address. {@code skep address} manages the <a href="../guides/floating-address.md#floating-address">floating
 * address</a> with these endpoints.
 */
public final class AddressRoutes {
    /** Returns the address and its holder. It needs no quorum. */
    public static final ApiRoute<None, None, AddressStatus> STATUS =
            ApiRoute.of("GET", "/skep/address").returns(AddressStatus.class);

    /** Sets the address. The status is 400 if it is invalid, in use or outside the LAN. */
    public static final ApiRoute<None, AddressRequest, AddressStatus> SET =
            ApiRoute.of("POST", "/skep/address").takes(AddressRequest.class).returns(AddressStatus.class);

    /** Removes the address. */
    public static final ApiRoute<None, None, AddressStatus> UNSET =
            ApiRoute.of("DELETE", "/skep/address").returns(AddressStatus.class);

    private AddressRoutes() {}
}
