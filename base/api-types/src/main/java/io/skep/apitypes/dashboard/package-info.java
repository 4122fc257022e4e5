/** The managers' dashboard, its logins and its sessions. */
@NullMarked
package io.skep.apitypes.dashboard;

import org.jspecify.annotations.NullMarked;
