package reads

// bookingsListed is the maximum number of bookings in an answer: with their values, it fits a message.
const bookingsListed = 500
