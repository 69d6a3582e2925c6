"""What a search has left unexercised, and whether live nodes agree with it."""
