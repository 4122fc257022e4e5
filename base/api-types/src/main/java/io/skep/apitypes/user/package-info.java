/** Users and their credentials. */
@NullMarked
package io.skep.apitypes.user;

import org.jspecify.annotations.NullMarked;
